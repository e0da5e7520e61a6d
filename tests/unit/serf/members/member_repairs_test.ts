import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import type { Reason, RepairRequest } from "../../../../lib/memberlist/repair/repair_request.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { MemberRepairs } from "../../../../lib/serf/members/member_repairs.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { makeNode, RecordingLogger } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

const { alive, leaving, left, failed } = MemberStatus;
const INTERVAL = 30_000;

/** A member in a cluster of `size` alive members. */
function fixture(size: number) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const reported: (RepairRequest & { atMs: number })[] = [];
  const suspected: string[] = [];
  const engine = makeEngine({
    ports: { clock, logger },
    options: { reconnectIntervalMs: INTERVAL },
    memberlist: {
      repair: (request) => void reported.push({ ...request, atMs: clock.nowMs() }),
      suspect: (name) => void suspected.push(name),
    },
    onGone: () => repairs.onGone(),
  });
  const { table } = engine;
  const repairs = new MemberRepairs(engine);
  let port = 1;
  const add = (name: string, status: MemberStatus, at = port++) =>
    table.setStatus(table.add(makeNode(name, "127.0.0.1", at), alive, 0n), status);
  for (let i = 0; i < size; i++) add(`n${i}`, alive);
  const about = (reason: Reason) => reported.filter((request) => request.reason === reason);
  return { clock, logger, engine, table, repairs, suspected, add, about };
}

Deno.test("D.11: while there are failed members, the reconnector contacts one per interval", () => {
  const f = fixture(1);
  const gone = f.add("gone", failed);
  f.clock.run(3 * INTERVAL);
  const times = f.about("reconnect").map(({ atMs }) => atMs);
  deepEqual(times.map((atMs) => Math.round(atMs - times[0]!)), [0, INTERVAL, 2 * INTERVAL]);
  equal(f.logger.lines[0], "INFO serf: attempting reconnect to gone 127.0.0.1:2");
  f.table.setStatus(gone, alive);
  equal(f.about("reconnect")[2]!.persists!(), false);
  f.clock.run(6 * INTERVAL);
  deepEqual([f.about("reconnect").length, f.clock.armedCount], [3, 0]);
});

Deno.test("D.11: the probability of a reconnect attempt is failed / (members - failed - left)", () => {
  const f = fixture(8);
  for (const [i, status] of [left, left, left, left, failed, failed].entries()) f.add(`gone${i}`, status);
  f.clock.run(1_000 * INTERVAL);
  const attempts = f.about("reconnect").length;
  ok(attempts > 215 && attempts < 285, `${attempts} attempts`);
  ok(f.logger.lines.includes("DEBUG serf: forgoing reconnect for random throttling"));
});

Deno.test("the cluster as a whole pings a failed member about once per probe interval, with few extra timer wakeups", () => {
  for (const size of [1, 20]) {
    const f = fixture(size);
    f.add("gone", failed);
    f.clock.run(size * 100_000);
    const pings = f.about("failed").length;
    ok(pings > 70 && pings < 130, `${pings} pings`);
    ok(f.clock.steps <= pings + size * 4);
  }
});

Deno.test("a failed member is not contacted if its host has returned with another name", () => {
  const f = fixture(1);
  f.add("old name", failed, 500);
  f.add("new name", alive, 500);
  f.clock.run(10 * INTERVAL);
  deepEqual([f.about("failed"), f.about("reconnect")], [[], []]);
});

Deno.test("no timer runs without failed or leaving members, or after the local node has begun to leave", () => {
  const f = fixture(2);
  f.add("left", left);
  equal(f.clock.armedCount, 0);
  f.add("gone", failed);
  f.repairs.onLeaving();
  f.engine.state = "leaving";
  f.repairs.stop();
  f.add("another", failed);
  f.repairs.onLeaving();
  equal(f.clock.armedCount, 0);
});

Deno.test("a member that is still leaving after 2 s gets repair requests, with exponential backoff, until it is alive or gone", () => {
  const f = fixture(1);
  const member = f.add("a", leaving);
  f.repairs.onLeaving();
  f.clock.run(13_000);
  f.table.setStatus(member, alive);
  f.clock.run(100_000);
  deepEqual(f.about("leaving").map(({ atMs }) => Math.floor(atMs / 1_000)), [2, 6]);
});

Deno.test("a leaving member is suspected if its address refuses connections or has another agent, but not if it cannot be reached", () => {
  for (const kind of ["refused", "closed", "timeout"] as const) {
    const f = fixture(1);
    f.add("a", leaving);
    f.repairs.onLeaving();
    f.clock.run(3_000);
    f.about("leaving")[0]!.onPinged!(new TransportError(kind, kind));
    deepEqual(f.suspected, kind === "timeout" ? [] : ["a"]);
  }
});

Deno.test("pings favor recently failed members, but still reach all the others, without raising the total rate", () => {
  const f = fixture(4);
  for (let i = 0; i < 200; i++) {
    f.add(`gone${i}`, failed);
    f.clock.runFor(1);
  }
  f.clock.runFor(5_000_000);
  const pings = Map.groupBy(f.about("failed"), ({ about }) => about.name);
  equal(pings.size, 200);
  ok(pings.get("gone199").length > 350);
  ok(f.about("failed").length < 5_200);
});

Deno.test("the cluster as a whole sends at most about ten pings per probe interval to failed members", () => {
  const f = fixture(100);
  for (let i = 0; i < 50; i++) f.add(`gone${i}`, failed);
  f.clock.run(1_000_000);
  const pings = f.about("failed").length;
  ok(pings > 70 && pings < 130, `${pings} pings from one of 100 members in 1000 intervals`);
});

Deno.test("a few failed members get equal shares of the pings and reconnect attempts, even if they share an address", () => {
  const f = fixture(1);
  for (let i = 0; i < 4; i++) {
    f.add(`gone${i}`, failed, 500);
    f.clock.runFor(1);
  }
  f.clock.run(1_000_000);
  const pings = [0, 1, 2, 3].map((i) =>
    f.about("failed").filter(({ about }) => about.name === `gone${i}`).length
  );
  ok(pings.every((count) => count > 200 && count < 300), `${pings}`);
  equal(new Set(f.about("reconnect").map(({ about }) => about.name)).size, 4);
});

Deno.test("D.11: more failures do not postpone the next reconnect attempt, but a new interval applies at once", () => {
  const f = fixture(1);
  for (let i = 0; i < 300; i++) {
    f.add(`gone${i}`, failed);
    f.clock.runFor(INTERVAL / 100);
  }
  equal(f.about("reconnect").length, 3);
  Object.assign(f.engine.options, { reconnectIntervalMs: 10 });
  f.repairs.rearm();
  f.clock.runFor(10);
  equal(f.about("reconnect").length, 4);
});

Deno.test("while another agent uses a failed member's address, the member is pinged a tenth as often, and one warning is logged", () => {
  const f = fixture(1);
  f.add("gone", failed);
  f.clock.run(INTERVAL);
  const closed = new TransportError("closed", "EOF");
  const cases = [[closed, true], [closed, true], [undefined, false], [closed, true], [
    new TransportError("refused", "refused"),
    false,
  ]] as const;
  const warnings = cases.map(([error, isRare]) => {
    f.logger.take();
    f.about("reconnect").at(-1)!.onPinged!(error);
    equal(f.logger.matching("DEBUG memberlist: Failed to join 127.0.0.1:2").length, error ? 1 : 0);
    const before = f.about("failed").length;
    f.clock.runFor(300_000);
    const pings = f.about("failed").length - before;
    ok(isRare ? pings > 10 && pings < 50 : pings > 240, `${pings} pings after ${error}`);
    return f.logger.matching("WARN serf: Not reconnecting to 127.0.0.1:2: EOF").length;
  });
  deepEqual(warnings, [1, 0, 0, 1, 0]);
});

Deno.test("a ping to a failed member is logged as a reconnect attempt only if it is answered", () => {
  const f = fixture(1);
  f.add("gone", failed);
  f.clock.run(INTERVAL);
  f.logger.take();
  f.about("failed")[0]!.onPinged!(new TransportError("timeout", "no ack"));
  deepEqual(f.logger.lines, []);
  f.about("failed")[0]!.onPinged!(undefined);
  deepEqual(f.logger.lines, ["INFO serf: attempting reconnect to gone 127.0.0.1:2"]);
});

Deno.test("a repair is called off if the member returns or is erased, or if the local node leaves", () => {
  for (const [reason, status] of [["failed", failed], ["reconnect", failed], ["leaving", leaving]] as const) {
    for (const change of ["none", "return", "erase", "leave"]) {
      const f = fixture(1);
      const member = f.add("a", status);
      f.repairs.onLeaving();
      f.clock.run(INTERVAL);
      if (change === "return") f.table.setStatus(member, alive);
      else if (change === "erase") f.table.erase(member);
      else if (change === "leave") f.engine.state = "leaving";
      equal(f.about(reason)[0]!.persists!(), change === "none", `${reason} ${change}`);
    }
  }
});

Deno.test("checks on leaving members back off to one a minute, are not postponed by more leaves, and start over for the next leave", () => {
  const f = fixture(1);
  const member = f.add("a", leaving);
  for (let second = 0; second < 200; second++) {
    f.repairs.onLeaving();
    f.clock.runFor(1_000);
  }
  f.table.setStatus(member, alive);
  f.clock.run(300_000);
  f.add("b", leaving);
  f.repairs.onLeaving();
  f.clock.runFor(3_000);
  deepEqual(f.about("leaving").map(({ atMs }) => Math.floor(atMs / 1_000)), [
    2,
    6,
    14,
    30,
    62,
    122,
    182,
    302,
  ]);
});

Deno.test("in a cluster of 500, the first checks on a leaving member are spread over ten seconds", () => {
  const f = fixture(500);
  const delaysMs = Array.from({ length: 40 }, () => {
    const member = f.add("a", leaving);
    const startMs = f.clock.nowMs();
    const earlier = f.about("leaving").length;
    f.repairs.onLeaving();
    f.clock.runFor(12_000);
    f.table.erase(member);
    f.clock.runFor(60_000);
    return f.about("leaving")[earlier]!.atMs - startMs;
  });
  const [first, last] = [Math.min(...delaysMs), Math.max(...delaysMs)];
  ok(first >= 2_000 && first < 4_000 && last > 10_000, `${first} to ${last} ms`);
});

Deno.test("D.11: the first reconnect attempt comes at a random time within the interval", () => {
  const f = fixture(1);
  const delaysMs = Array.from({ length: 20 }, () => {
    const startMs = f.clock.nowMs();
    const member = f.add("gone", failed);
    f.clock.runFor(INTERVAL);
    f.table.erase(member);
    f.clock.runFor(INTERVAL);
    return f.about("reconnect").at(-1)!.atMs - startMs;
  });
  const [first, last] = [Math.min(...delaysMs), Math.max(...delaysMs)];
  ok(first >= 0 && first < INTERVAL / 3 && last > INTERVAL * 2 / 3, `${first} to ${last} ms`);
});
