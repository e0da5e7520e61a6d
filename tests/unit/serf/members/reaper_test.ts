import { deepEqual, equal } from "../../../support/assert.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { encodeTags } from "../../../../lib/serf/members/tags.ts";
import type { TagTimeout } from "../../../../lib/serf/options.ts";
import { Reaper } from "../../../../lib/serf/members/reaper.ts";
import { makeNode, RecordingLogger } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

const { alive, left, failed } = MemberStatus;
const SECOND = 1000;
const HOUR = 3_600_000;

function fixture(reconnectTimeoutByTag: readonly TagTimeout[] = []) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const reaped: string[] = [];
  const engine = makeEngine({
    ports: { clock, logger },
    options: {
      reapIntervalMs: 15 * SECOND,
      reconnectTimeoutMs: 24 * HOUR,
      reconnectTimeoutByTag,
      tombstoneTimeoutMs: 12 * HOUR,
    },
    onGone: (member) => reaper.onGone(member),
    onEvent: (event) => {
      if (event.type === "member-reap") reaped.push(`${event.members[0]!.name} at ${clock.nowMs()}`);
    },
  });
  const { table } = engine;
  const reaper = new Reaper(engine);
  const add = (name: string, tags: Record<string, string> = {}) =>
    table.add(makeNode(name, "127.0.0.1", 7946, encodeTags(new Map(Object.entries(tags)), 5)), alive, 0n);
  return { clock, logger, table, reaped, reaper, add };
}

Deno.test("D.11: the reaper erases failed members after the reconnect timeout, and left members after the tombstone timeout", () => {
  const f = fixture();
  f.reaper.start();
  f.table.setStatus(f.add("f"), failed);
  f.table.setStatus(f.add("l"), left);
  f.add("alive");
  f.clock.run(12 * HOUR - 1);
  deepEqual(f.reaped, []);
  f.clock.run(25 * HOUR);
  deepEqual(f.reaped, [`l at ${12 * HOUR}`, `f at ${24 * HOUR}`]);
  deepEqual(f.table.all.map((member) => member.name), ["alive"]);
});

Deno.test("D.11: a failed member is reaped after the first timeout that matches its tags, but tags are ignored for a member that left", () => {
  const f = fixture([
    { tag: "role", value: "pod", timeoutMs: HOUR },
    { tag: "zone", value: "a", timeoutMs: 2 * HOUR },
    { tag: "role", value: "machine", timeoutMs: 48 * HOUR },
  ]);
  f.reaper.start();
  f.table.setStatus(f.add("machine", { role: "machine" }), failed);
  f.table.setStatus(f.add("other", { role: "pods" }), failed);
  f.table.setStatus(f.add("zone", { role: "machine", zone: "a" }), failed);
  f.table.setStatus(f.add("pod", { zone: "a", role: "pod" }), failed);
  f.table.setStatus(f.add("left", { role: "pod" }), left);
  f.clock.run(72 * HOUR);
  deepEqual(f.reaped, [
    `pod at ${HOUR}`,
    `zone at ${2 * HOUR}`,
    `left at ${12 * HOUR}`,
    `other at ${24 * HOUR}`,
    `machine at ${48 * HOUR}`,
  ]);
});

Deno.test("Reaper is armed only while there is something that will expire", () => {
  const f = fixture();
  f.reaper.start();
  equal(f.clock.armedCount, 0);
  f.table.setStatus(f.add("f"), failed);
  const steps = f.clock.steps;
  f.clock.run(30 * HOUR);
  // The timer fires at the expiry, and not every 15 s.
  equal(f.clock.steps - steps, 1);
  equal(f.clock.armedCount, 0);
});

Deno.test("Reaper arms its timer for the earliest expiry, and runs at most once per interval", () => {
  const f = fixture();
  f.reaper.start();
  f.table.setStatus(f.add("f"), failed);
  for (let i = 0; i < 100; i++) {
    f.clock.run(i * 100);
    f.table.setStatus(f.add(`n${i}`), left);
  }
  const steps = f.clock.steps;
  f.clock.run(13 * HOUR);
  equal(f.reaped.length, 100);
  equal(f.clock.steps - steps <= 2, true);
});

Deno.test("Reaper erases many members at once, but no member that is alive again", () => {
  const f = fixture();
  f.reaper.start();
  for (let i = 0; i < 20; i++) f.table.setStatus(f.add(`n${i}`), failed);
  f.clock.run(HOUR);
  f.table.setStatus(f.table.get("n7")!, alive);
  f.clock.run(2 * HOUR);
  f.table.setStatus(f.table.get("n8")!, alive);
  f.table.setStatus(f.table.get("n8")!, failed);
  f.clock.run(24 * HOUR);
  equal(f.reaped.length, 18);
  f.clock.run(26 * HOUR);
  equal(f.reaped[18], `n8 at ${26 * HOUR}`);
  deepEqual(f.table.all.map((member) => member.name), ["n7"]);
});

Deno.test("Reaper.start() includes earlier failures, Reaper.stop() disarms the timer", () => {
  const f = fixture();
  f.table.setStatus(f.add("f"), failed);
  equal(f.clock.armedCount, 0);
  f.reaper.start();
  equal(f.clock.armedCount, 1);
  f.reaper.stop();
  equal(f.clock.armedCount, 0);
  f.table.setStatus(f.add("g"), failed);
  equal(f.clock.armedCount, 0);
});

Deno.test("Reaper erases a member on time while others keep failing, and does not log that as forced", () => {
  const f = fixture();
  f.table.setStatus(f.add("l"), left);
  f.reaper.start();
  f.clock.run(12 * HOUR - SECOND);
  f.table.setStatus(f.add("f"), failed);
  f.clock.run(12 * HOUR);
  deepEqual(f.logger.lines, ["INFO serf: EventMemberReap: l"]);
});
