import { equal } from "../../support/assert.ts";
import { bytesEqual, containsAt, slotOf } from "../../../lib/base/bytes.ts";

Deno.test("bytesEqual() compares lengths and bytes", () => {
  equal(bytesEqual(Uint8Array.of(1, 2), Uint8Array.of(1, 2)), true);
  equal(bytesEqual(Uint8Array.of(1, 2), Uint8Array.of(1, 3)), false);
  equal(bytesEqual(Uint8Array.of(1, 2), Uint8Array.of(1)), false);
});

Deno.test("containsAt() matches bytes only at the given offset, and never past the end of the buffer", () => {
  const bytes = Uint8Array.of(1, 2, 3, 4);
  equal(containsAt(Uint8Array.of(2, 3), bytes, 1), true);
  equal(containsAt(Uint8Array.of(2, 3), bytes, 2), false);
  equal(containsAt(Uint8Array.of(3, 4, 0), bytes, 2), false);
  equal(containsAt(new Uint8Array(0), bytes, 4), true);
});

Deno.test("slotOf() spreads similar byte strings and similar seeds over all slots", () => {
  const byBytes = new Set<number>();
  const bySeed = new Set<number>();
  for (let i = 0; i < 1024; i++) {
    byBytes.add(slotOf(Uint8Array.of(10, 0, i >> 8, i & 255), 7946, 256));
    bySeed.add(slotOf(Uint8Array.of(127, 0, 0, 1), i, 256));
  }
  for (const used of [byBytes, bySeed]) {
    equal(used.size > 240, true, `${used.size} of 256`);
    for (const slot of used) equal(slot >= 0 && slot < 256, true);
  }
});
