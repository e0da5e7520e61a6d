import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { ResponseDelay } from "../../../../lib/serf/queries/response_delay.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SerfCluster } from "../../../../lib/sim/serf_cluster.ts";
import { longTest } from "../../../support/size.ts";

/** Returns the delays of `count` responses in a cluster of `members` members. */
function answersMs(members: number, timeoutMs: number, count = 200): { timesMs: number[]; clock: SimClock } {
  const clock = new SimClock();
  const timesMs: number[] = [];
  for (let seed = 0; seed < count; seed++) {
    new ResponseDelay(clock, new SeededRandom(seed), () => members).schedule(
      timeoutMs,
      () => timesMs.push(clock.nowMs()),
    );
  }
  clock.runFor(100_000);
  return { timesMs, clock };
}

Deno.test("ResponseDelay: in a small cluster, members answer without a delay", () => {
  ok(answersMs(64, 10_000).timesMs.every((ms) => ms === 0));
});

Deno.test("ResponseDelay: in a large cluster, the delay is at most 0.25 ms per member", () => {
  const { timesMs } = answersMs(1000, 10_000);
  equal(timesMs.length, 200);
  ok(Math.max(...timesMs) <= 250 && Math.max(...timesMs) > 200, `${Math.max(...timesMs)}`);
  const early = timesMs.filter((ms) => ms < 125).length;
  ok(early > 70 && early < 130, `${early}`);
});

Deno.test("ResponseDelay: the delay is at most a quarter of the timeout, and 0 without a timeout", () => {
  ok(Math.max(...answersMs(10_000, 400).timesMs) <= 100);
  ok(answersMs(10_000, -1).timesMs.every((ms) => ms === 0));
});

Deno.test("ResponseDelay: waiting answers are sent together, early enough for the query with the shortest timeout", () => {
  const clock = new SimClock();
  const spread = new ResponseDelay(clock, new SeededRandom(1), () => 10_000);
  const timesMs: number[] = [];
  for (const timeoutMs of [10_000, 10_000, 40]) spread.schedule(timeoutMs, () => timesMs.push(clock.nowMs()));
  clock.runFor(10_000);
  deepEqual(timesMs, [10, 10, 10]);
});

Deno.test("ResponseDelay sends all answers as soon as 256 are waiting, and stop() drops any that remain", () => {
  const clock = new SimClock();
  const spread = new ResponseDelay(clock, new SeededRandom(1), () => 1000);
  let answered = 0;
  for (let i = 0; i < 300; i++) spread.schedule(10_000, () => answered++);
  equal(answered, 256);
  spread.stop();
  clock.runFor(1000);
  deepEqual([answered, clock.armedCount], [256, 0]);
});

longTest(
  "queries: if 600 members answer a query at the same time, no ack or response is lost in the receiver's socket buffer",
  () => {
    const cluster = new SerfCluster({ seed: 1, size: 600, checked: false, traced: false }, () => ({
      onQuery: (query) => query.respond(new Uint8Array(20)),
    }));
    cluster.formAtOnce();
    cluster.runFor(10_000);
    const origin = cluster.node(0);
    // The time to read one packet. Other packets wait in the socket's buffer, and are dropped if the buffer is full.
    origin.process.busyMs = 0.05;
    let acks = 0;
    let answers = 0;
    const params = {
      filterNodes: [],
      filterTags: new Map(),
      requestAck: true,
      relayFactor: 0,
      timeoutMs: 0,
    };
    const sink = { onAck: () => acks++, onResponse: () => answers++, onDone: () => {} };
    origin.life.serf.query("all", new Uint8Array(0), params, sink);
    cluster.runFor(3000);
    deepEqual([acks, answers], [600, 600]);
    equal(cluster.world.network.counters.packetsOverflowed, 0);
  },
);

Deno.test("ResponseDelay releases a full queue every time it fills up", () => {
  const delay = new ResponseDelay(new SimClock(), new SeededRandom(1), () => 1_000);
  let answered = 0;
  for (let i = 0; i < 600; i++) delay.schedule(10_000, () => answered++);
  equal(answered, 512);
});

Deno.test("ResponseDelay: a steady stream of queries does not postpone the first answer", () => {
  const clock = new SimClock();
  const delay = new ResponseDelay(clock, new SeededRandom(1), () => 1_000);
  let answered = 0;
  for (let i = 0; i < 26; i++) {
    delay.schedule(10_000, () => answered++);
    clock.runFor(10);
  }
  ok(answered > 0);
});
