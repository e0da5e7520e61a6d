/** Clusters whose members share too little CPU time. They must do less work then, not more. */
import { equal, ok } from "../support/assert.ts";
import { LogLevel } from "../../lib/base/ports.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { SharedCores } from "../support/shared_cores.ts";
import { seeds } from "../support/size.ts";

/** Starts the members one by one, and waits until each lists all others. Each joins the first, as with `-retry-join`. */
function form(seed: number, size: number, coreCount: number, gapMs: number) {
  const cluster = new SerfCluster({ seed, size, checked: false, traced: false, logLevel: LogLevel.info });
  const cores = new SharedCores(cluster, coreCount);
  const first = cluster.node(0);
  for (const node of cluster.nodes) {
    const join = () => node.life.join([first.address], (contacted) => contacted === 0 && join());
    cores.start(node, node === first ? undefined : join);
    cluster.runFor(gapMs);
  }
  const hasFailures = () => cluster.countEvents("member-failed") > 0;
  const isFormed = () => cluster.nodes.every((node) => node.running && node.memberlist.aliveCount === size);
  ok(
    cluster.runUntil(() => isFormed() || hasFailures(), 150_000, 250),
    `seed ${seed}: ${cluster.describe()}`,
  );
  equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
  return cluster;
}

for (const coreCount of [2, 1]) {
  Deno.test(`overload: 100 members on ${coreCount} core(s) form a cluster with few connections and no false failure`, () => {
    for (const seed of seeds(1, 5)) {
      const cluster = form(seed, 100, coreCount, 300);
      const { exchangesOpened, packetsSent } = cluster.world.network.counters;
      ok(exchangesOpened / 100 < 4, `seed ${seed}: ${exchangesOpened / 100} connections per member`);
      ok(packetsSent / 100 < 450, `seed ${seed}: ${packetsSent / 100} datagrams per member`);
      cluster.runFor(30_000);
      equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
    }
  });
}

Deno.test("overload: 60 members that start at the same moment on one core report no failure", () => {
  for (const seed of seeds(1, 5)) form(seed, 60, 1, 0);
});

Deno.test("overload: a member whose join is slow does not also join everyone who pings it", () => {
  const cluster = new SerfCluster({ seed: 1, size: 21, checked: false, logLevel: LogLevel.info });
  cluster.formAtOnce();
  const [seed, member] = [cluster.node(0), cluster.node(20)];
  member.crash();
  member.start();
  seed.process.blockFor(1_800);
  const result = cluster.join(member, seed);
  cluster.runFor(10_000);
  equal(result.contacted, 1);
  equal(member.logger.count(/which lists this node as a member/), 0);
});

Deno.test("overload: a suspect that only TCP reaches refutes in time, and few members exchange state with it", () => {
  for (const seed of seeds(2, 10)) {
    const cluster = new SerfCluster({ seed, size: 60, checked: false, traced: false }, () => ({
      memberlist: { pushPullIntervalMs: 0 },
    }));
    cluster.formAtOnce();
    cluster.runFor(5_000);
    const slow = cluster.node(1);
    cluster.world.faults.cut(ANY_HOST, slow.host, CutKind.datagrams);
    const isSuspected = () => {
      slow.process.blockFor(200);
      return cluster.allSee(slow, "suspect");
    };
    ok(cluster.runUntil(isSuspected, 30_000, 100), `seed ${seed}`);
    cluster.runFor(30_000);
    equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
    const { pushPulls } = slow.memberlist.counters;
    // The suspect itself starts up to 30 of them, to announce its new incarnation.
    ok(pushPulls < 40, `seed ${seed}: ${pushPulls} push/pulls`);
  }
});

Deno.test("overload: a crash is still reported during the overload, and as fast as usual after it", () => {
  const cluster = form(1, 100, 1, 300);
  for (const [victim, limitMs] of [[cluster.node(50), 30_000], [cluster.node(51), 4_000]] as const) {
    victim.crash();
    ok(cluster.runUntil(() => cluster.allSeeMember(victim, "failed"), limitMs, 100), victim.name);
    cluster.runFor(30_000);
  }
  equal(cluster.countEvents("member-failed"), 99 + 98);
});

Deno.test("overload: a silent host is reported soon after a brief lag has ended", () => {
  for (const seed of seeds(3, 20)) {
    const cluster = new SerfCluster({ seed, size: 2 });
    cluster.formAtOnce();
    cluster.runFor(5_000);
    cluster.partition([[0], [1]]);
    for (let stall = 0; stall < 2; stall++) {
      cluster.node(0).process.blockFor(2_000);
      cluster.runFor(3_000);
    }
    ok(cluster.runUntil(() => cluster.node(0).life.sight("n1") === "failed", 15_000), `seed ${seed}`);
  }
});

Deno.test("overload: a silent host is reported by all members during the overload", () => {
  const cluster = form(1, 100, 1, 300);
  cluster.node(50).process.blockFor(600_000);
  const others = cluster.nodes.filter(({ name }) => name !== "n50");
  ok(cluster.runUntil(() => others.every(({ life }) => life.sight("n50") === "failed"), 30_000, 100));
  equal(cluster.countEvents("member-failed"), 99);
});

/** Runs the cluster while every member is stopped for 200 ms of every 230 ms, as under a CPU quota. */
function runThrottled(cluster: SerfCluster, forMs: number): void {
  for (let ms = 0; ms < forMs; ms += 230) {
    for (const node of cluster.nodes) node.process.blockFor(200);
    cluster.runFor(230);
  }
}

Deno.test("overload: members that lag a little wait for one that is seconds behind", () => {
  for (const seed of seeds(3, 10)) {
    const cluster = new SerfCluster({ seed, size: 10, checked: false, traced: false });
    cluster.formAtOnce();
    runThrottled(cluster, 20_000);
    cluster.node(1).process.blockFor(8_500);
    runThrottled(cluster, 30_000);
    equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
  }
});

Deno.test("overload: a lagging member makes fewer periodic push/pulls, but never stops", () => {
  const pushPulls = (run: (cluster: SerfCluster, forMs: number) => void) => {
    const cluster = new SerfCluster({ seed: 1, size: 3, checked: false, traced: false });
    cluster.formAtOnce();
    run(cluster, 600_000);
    return cluster.nodes.reduce((sum, { memberlist }) => sum + memberlist.counters.pushPulls, 0);
  };
  const ratio = pushPulls(runThrottled) / pushPulls((cluster, forMs) => cluster.runFor(forMs));
  ok(ratio > 0.6 && ratio < 0.85, `${ratio}`);
});

/** Stops a member for `stallMs` at a time, with 100 ms of running in between, until the test ends. */
function keepStalling(cluster: SerfCluster, index: number, stallMs: number): void {
  const timer = new Timer(() => {
    cluster.node(index).process.blockFor(stallMs);
    cluster.world.clock.arm(timer, stallMs + 101);
  });
  cluster.world.clock.arm(timer, 0);
}

for (const [size, stallMs] of [[4, 300], [10, 500]]) {
  Deno.test(`overload: among ${size} members, one that stalls for ${stallMs} ms reports a dead host soon after the others`, () => {
    for (const seed of seeds(4, 30)) {
      const cluster = new SerfCluster({ seed, size, checked: false, traced: false });
      cluster.formAtOnce();
      keepStalling(cluster, 0, stallMs);
      cluster.runFor(20_000);
      cluster.node(1).process.blockFor(600_000);
      const reports = ({ life }) => life.sight("n1") === "failed";
      ok(cluster.runUntil(() => cluster.nodes.slice(2).every(reports), 40_000), `seed ${seed}`);
      ok(cluster.runUntil(() => reports(cluster.node(0)), 3_000), `seed ${seed}`);
    }
  });
}

const AWAITED = {
  leave: (life, done) => life.leave(done),
  "tag change": (life, done) => life.setTags({ role: "web" }, done),
  "force-leave": (life, done) => life.serf.forceLeave("gone", false, done),
};
for (const [name, call] of Object.entries(AWAITED)) {
  Deno.test(`overload: the backoff does not delay a member's own ${name}`, () => {
    for (const seed of seeds(5, 30)) {
      const cluster = new SerfCluster({ seed, size: 2, checked: false, traced: false });
      cluster.formAtOnce();
      keepStalling(cluster, 0, 400);
      // The call comes just as the member resumes.
      cluster.runFor(40 * 501 + 401);
      let isDone = false;
      call(cluster.node(0).life, (error) => isDone = error === undefined);
      // After Ctrl-C, the agent allows 3 s for a leave.
      ok(cluster.runUntil(() => isDone, name === "leave" ? 3_000 : 1_200), `seed ${seed}`);
    }
  });
}
