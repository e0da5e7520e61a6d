/** The copies of services in the metadata of a member. */
import { COPY_STATES, tagsOf } from "../../../lib/base/service_copy.ts";
import { decodeTags, encodeMeta, readCopies } from "../../../lib/serf/members/tags.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";

const COPY = fc.record({
  service: fc.constantFrom("web", "db", "\u00fc", "9"),
  value: fc.constantFrom("", "80", "81", "x".repeat(150)),
  state: fc.constantFrom(...COPY_STATES),
  weight: fc.constantFrom(1, 100, 255),
}, { noNullPrototype: true });

Deno.test("copies come back whole or not at all, and never change the tags", () => {
  fc.assert(
    fc.property(
      fc.uniqueArray(COPY, {
        maxLength: 6,
        selector: ({ service, value }) => `${service}=${value}`,
      }),
      (copies) => {
        const tags = new Map([["role", "x"], ...tagsOf(copies.slice(0, 3))]);
        const meta = encodeMeta(tags, 5, copies);
        ok(meta.length <= 512);
        deepEqual(decodeTags(meta), tags);
        deepEqual(readCopies(meta) ?? copies, copies);
        if (copies.every(({ value }) => value.length < 3)) ok(readCopies(meta) !== undefined);
      },
    ),
  );
});

Deno.test("a passing copy needs three bytes", () => {
  const copies = [{ service: "web", value: "80", state: "passing", weight: 100 }] as const;
  equal(encodeMeta(tagsOf(copies), 5, copies).length - encodeMeta(tagsOf(copies), 5).length, 3);
});

Deno.test("any bytes after the mark give copies or none", () => {
  const start = encodeMeta(new Map([["web", "80"]]), 5).subarray(0, -1);
  fc.assert(fc.property(fc.uint8Array({ maxLength: 12 }), (rest) => {
    const copies = readCopies(Uint8Array.of(...start, 0x93, ...rest)) ?? [];
    ok(copies.every(({ state, weight }) => COPY_STATES.includes(state) && weight >= 1 && weight <= 255));
  }));
});
