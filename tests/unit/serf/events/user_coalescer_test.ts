import { deepEqual, equal } from "../../../support/assert.ts";
import type { UserEvent } from "../../../../lib/serf/events.ts";
import { UserCoalescer } from "../../../../lib/serf/events/user_coalescer.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { encodeText } from "../../../../lib/base/byte_text.ts";

function fixture() {
  const clock = new SimClock();
  const heard: string[] = [];
  const coalescer = new UserCoalescer(clock, (event) => {
    heard.push(`${event.name}@${event.lTime}:${event.payload!.length}`);
  });
  const tell = (name: string, lTime: number | bigint, coalesce = true, payload = "") => {
    const event: UserEvent = {
      type: "user",
      lTime: BigInt(lTime),
      name,
      payload: encodeText(payload),
      coalesce,
    };
    coalescer.onEvent(event);
  };
  return { clock, heard, coalescer, tell };
}

Deno.test("UserCoalescer delivers the newest event of each name after a second without events", () => {
  const f = fixture();
  f.tell("deploy", 3);
  f.tell("deploy", 5);
  f.tell("deploy", 4);
  f.tell("backup", 1);
  f.clock.runFor(999);
  deepEqual(f.heard, []);
  f.clock.runFor(1);
  deepEqual(f.heard, ["deploy@5:0", "backup@1:0"]);
});

Deno.test("UserCoalescer keeps all events with the latest Lamport time", () => {
  const f = fixture();
  f.tell("deploy", 5, true, "a");
  f.tell("deploy", 5, true, "bc");
  f.clock.runFor(1000);
  deepEqual(f.heard, ["deploy@5:1", "deploy@5:2"]);
});

Deno.test("UserCoalescer delivers an event at once if it must not be coalesced", () => {
  const f = fixture();
  f.tell("deploy", 1);
  f.tell("deploy", 2, false);
  deepEqual(f.heard, ["deploy@2:0"]);
  f.clock.runFor(1000);
  deepEqual(f.heard, ["deploy@2:0", "deploy@1:0"]);
});

Deno.test("UserCoalescer delivers after at most three seconds, and then starts a new window", () => {
  const f = fixture();
  for (let i = 0; i < 35; i++) {
    f.tell("tick", i);
    f.clock.runFor(100);
  }
  deepEqual(f.heard, ["tick@29:0"]);
  f.clock.runFor(1000);
  deepEqual(f.heard, ["tick@29:0", "tick@34:0"]);
});

Deno.test("UserCoalescer delivers early once 4096 events are waiting", () => {
  const f = fixture();
  for (let i = 0; i < 4096; i++) f.tell(`e${i}`, i);
  deepEqual(f.heard.length, 4096);
  f.tell("late", 5000);
  f.coalescer.deliverNow();
  deepEqual(f.heard.length, 4097);
});

Deno.test("UserCoalescer treats Lamport time 0 as newer than 2^64-1, because Lamport times wrap", () => {
  const f = fixture();
  f.tell("deploy", 2n ** 64n - 2n);
  f.tell("deploy", 2n ** 64n - 1n);
  f.tell("deploy", 0n);
  f.tell("deploy", 2n ** 64n - 1n);
  f.clock.runFor(1000);
  deepEqual(f.heard, ["deploy@0:0"]);
});

Deno.test("UserCoalescer delivers numbered events in the order they were sent, even if one has replaced another", () => {
  const f = fixture();
  ["deploy", "backup", "deploy"].forEach((name, index) => {
    const id = { log: 7, number: index + 1, stamp: index + 1 };
    f.coalescer.onEvent({
      type: "user",
      lTime: BigInt(index + 1),
      name,
      payload: encodeText(""),
      coalesce: true,
      id,
    });
  });
  f.clock.runFor(1000);
  deepEqual(f.heard, ["backup@2:0", "deploy@3:0"]);
});

Deno.test("UserCoalescer delivers early once 4 MiB of events are waiting, not counting replaced events", () => {
  const f = fixture();
  const payload = "x".repeat(64 * 1024);
  for (let i = 1; i <= 100; i++) f.tell("same", i, true, payload);
  for (let i = 1; i <= 62; i++) f.tell(`e${i}`, i, true, payload);
  deepEqual(f.heard, []);
  f.tell("last", 1, true, payload);
  deepEqual(f.heard.length, 64);
});

function numbered(name: string, lTime: bigint, fields = {}): UserEvent {
  const id = { log: 1, number: Number(lTime), stamp: 1 };
  return { type: "user", name, lTime, payload: encodeText(""), coalesce: true, id, ...fields };
}

Deno.test("UserCoalescer applies its limit again after an early delivery, and counts events with equal times", () => {
  const f = fixture();
  for (const round of [0, 1]) {
    for (let i = 0; i < 4_095; i++) f.tell("deploy", round);
    equal(f.heard.length, round * 4_096);
    f.tell("deploy", round);
    equal(f.heard.length, (round + 1) * 4_096);
  }
});

Deno.test("UserCoalescer does not let a late older event replace the newest one", () => {
  const f = fixture();
  f.coalescer.onEvent(numbered("deploy", 5n));
  f.coalescer.onEvent(numbered("deploy", 6n, { isOutdated: true }));
  f.tell("deploy", 4);
  f.tell("backup", 9);
  f.coalescer.onEvent(numbered("backup", 8n));
  f.coalescer.deliverNow();
  deepEqual(f.heard, ["deploy@5:0", "backup@9:0"]);
});

Deno.test("UserCoalescer delivers a waiting event before a newer one from a push/pull", () => {
  const f = fixture();
  f.coalescer.onEvent(numbered("deploy", 5n));
  f.coalescer.onEvent(numbered("deploy", 6n, { coalesce: false }));
  deepEqual(f.heard, ["deploy@5:0", "deploy@6:0"]);
});
