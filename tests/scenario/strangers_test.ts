/** An agent of another cluster gets an address that this cluster only remembers. Neither has a key or a label. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import type { QueryEvent } from "../../lib/serf/events.ts";
import { QUERY_DEFAULTS } from "../../lib/serf/queries/query_sender.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";

const NO_SINK = { onAck() {}, onResponse() {}, onDone() {} };

/** Our cluster is n0 to n3, and `gone` is its last member. The other cluster is n4 and n5, later also the stranger n6. */
function twoClusters(seed: number, optionsOf: (name: string) => SerfLifeOptions = () => ({})) {
  const cluster = new SerfCluster({ seed, size: 7, checked: false }, ({ name }) => optionsOf(name));
  const ours = cluster.nodes.slice(0, 4);
  const theirs = cluster.nodes.slice(4);
  const gone = cluster.node(3);
  const stranger = cluster.node(6);
  cluster.formAtOnce(ours);
  cluster.formAtOnce(theirs.slice(0, 2));
  cluster.runFor(5_000);
  const runUntilGone = (status: string) => {
    const isKnown = () => ours.every((node) => !node.running || node.life.sight(gone.name) === status);
    ok(cluster.runUntil(isKnown, 30_000), cluster.describeMembers());
  };
  const fail = () => {
    gone.crash();
    runUntilGone("failed");
  };
  const leave = () => {
    cluster.leave(gone);
    cluster.runFor(5_000);
    gone.shutdown();
    runUntilGone("left");
  };
  const reuseAddress = (address = gone.address) => {
    stranger.address = address;
    stranger.start();
    cluster.join(stranger, theirs[0]!);
  };
  const requireApart = (afterMs: number) => {
    cluster.runFor(afterMs);
    for (const [side, others] of [[ours, theirs], [theirs, ours]]) {
      for (const { name, life } of side!.filter(({ running }) => running)) {
        const known = others!.map(({ name }) => name).filter((other) => life.sight(other) !== "unknown");
        deepEqual(known, [], `seed ${seed}: ${name} lists members of the other cluster`);
      }
    }
    deepEqual(theirs.flatMap(({ life }) => [...life.userEvents, ...life.queries]), []);
  };
  return { cluster, first: cluster.node(0), gone, stranger, fail, leave, reuseAddress, requireApart };
}

Deno.test("strangers: the reconnector does not join the agent that has the address of a failed member", () => {
  for (const tcpPings of [true, false]) {
    const { cluster, fail, reuseAddress, requireApart } = twoClusters(
      1,
      () => ({ memberlist: { tcpPings } }),
    );
    fail();
    cluster.runFor(40_000);
    reuseAddress();
    requireApart(300_000);
  }
});

Deno.test("strangers: a member that returns to its address after a stranger is found again", () => {
  const { cluster, gone, stranger, fail, reuseAddress, requireApart } = twoClusters(2);
  fail();
  reuseAddress();
  requireApart(600_000);
  stranger.crash();
  // Until then, the other cluster does not know that the address has a new owner.
  const theirs = [cluster.node(4), cluster.node(5)];
  ok(cluster.runUntil(() => theirs.every(({ life }) => life.sight(stranger.name) === "failed"), 30_000));
  gone.start();
  ok(cluster.runUntil(() => cluster.converged(cluster.nodes.slice(0, 4)), 60_000), cluster.describeMembers());
});

Deno.test("strangers: the agent that has the address of a failed member does not log a ping every second", () => {
  const { cluster, stranger, fail, reuseAddress, requireApart } = twoClusters(3);
  fail();
  reuseAddress();
  cluster.runFor(600_000);
  const before = stranger.memberlist.counters.strayPings;
  requireApart(600_000);
  const pings = stranger.memberlist.counters.strayPings - before;
  ok(pings < 120, `${pings} pings in 10 minutes`);
  equal(cluster.node(0).logger.count(/Not reconnecting to .* does not answer as n3/), 1);
});

Deno.test("strangers: a member that is only reachable over TCP is still found again", () => {
  const { cluster, gone, fail } = twoClusters(4);
  fail();
  cluster.runFor(60_000);
  cluster.world.faults.setEverywhere({ lossRatio: 0, datagramBytesMax: 0 });
  gone.start();
  ok(cluster.runUntil(() => gone.life.serf.members().length === 4, 120_000), cluster.describeMembers());
});

Deno.test("strangers: an address in the snapshot is not joined when another cluster has it", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const disk = new SimDisk();
    const { cluster, first, gone, reuseAddress, requireApart } = twoClusters(
      seed,
      (name) => name === "n0" ? { storage: disk.open() } : {},
    );
    first.shutdown();
    gone.crash();
    cluster.runFor(100_000);
    reuseAddress();
    first.start();
    requireApart(5_000);
    ok(cluster.converged(cluster.nodes.slice(0, 3)), cluster.describeMembers());
  }
});

Deno.test("strangers: if a snapshot has two names at one address, the agent rejoins the later one", () => {
  for (let seed = 1; seed <= 6; seed++) {
    const disk = new SimDisk();
    const cluster = new SerfCluster(
      { seed, size: 2 },
      ({ name }) => name === "n0" ? { storage: disk.open() } : {},
    );
    const { address } = cluster.node(1);
    disk.content = new TextEncoder().encode(`alive: earlier ${address}\nalive: n1 ${address}\n`);
    cluster.startAll();
    ok(cluster.runUntil(() => cluster.membersConverged(), 1_000), `seed ${seed}`);
  }
});

const CHANGES: Record<string, (clusters: ReturnType<typeof twoClusters>) => void> = {
  "an event": ({ first }) => first.life.serf.userEvent("deploy", null, false),
  "a change of tags": ({ first }) => first.life.setTags({ role: "web" }),
  "a query": ({ first }) => first.life.serf.query("load", null, QUERY_DEFAULTS, NO_SINK),
  "a query to the member": ({ first, gone }) =>
    first.life.serf.query("load", null, { ...QUERY_DEFAULTS, filterNodes: [gone.name] }, NO_SINK),
  "a long event": ({ first }) => first.life.serf.userEvent("deploy", new Uint8Array(5_000), false),
};

for (const [what, change] of Object.entries(CHANGES)) {
  Deno.test(`strangers: ${what} does not reach the address of a member that has just failed or left`, () => {
    for (let seed = 1; seed <= 4; seed++) {
      const clusters = twoClusters(seed, () => ({ options: { userEventBytesMax: 9_000 } }));
      if (seed < 4) clusters.fail();
      else clusters.leave();
      clusters.cluster.runFor(3_000);
      clusters.reuseAddress();
      change(clusters);
      clusters.requireApart(5_000);
      equal(clusters.stranger.life.serf.lamportTimes.query, 1n, "no query has arrived");
    }
  });
}

Deno.test("strangers: a member moves, and the pings to its old address carry no news to a stranger there", () => {
  // Without an answer over TCP, other members are asked to ping the old address too.
  for (let seed = 1; seed <= 4; seed++) {
    const { cluster, first, gone, fail, reuseAddress, requireApart } = twoClusters(
      seed,
      () => ({ memberlist: { tcpPings: false, eagerGossip: false } }),
    );
    fail();
    reuseAddress();
    gone.address = cluster.world.address(50);
    gone.start();
    cluster.join(gone, first);
    for (let round = 0; round < 20; round++) {
      first.life.setTags({ round: String(round) });
      cluster.runFor(100);
    }
    requireApart(5_000);
    ok(cluster.converged(cluster.nodes.slice(0, 4)), cluster.describeMembers());
  }
});

Deno.test("strangers: a member whose leave is not complete is not contacted at an address that a stranger has", () => {
  const { cluster, gone, reuseAddress, requireApart } = twoClusters(1, () => ({
    // The others do not notice the end of the process before they check the leave.
    memberlist: { deathWatch: false, probeIntervalMs: 20_000, pushPullIntervalMs: 0 },
  }));
  cluster.leave(gone);
  ok(cluster.runUntil(() => cluster.node(0).life.sight(gone.name) === "leaving", 1_000, 1));
  gone.crash();
  cluster.runFor(1_500);
  reuseAddress();
  requireApart(5_000);
});

Deno.test("strangers: a late response does not go to the address of a querying member that has failed", () => {
  for (const bytes of [10, 5_000]) {
    const asked: QueryEvent[] = [];
    const onQuery = (query: QueryEvent) => {
      query.claim();
      asked.push(query);
    };
    const { cluster, gone, stranger, fail, reuseAddress } = twoClusters(1, () => ({ onQuery }));
    gone.life.serf.query("secret", null, { ...QUERY_DEFAULTS, timeoutMs: 60_000, relayFactor: 1 }, NO_SINK);
    cluster.runFor(1_000);
    fail();
    reuseAddress();
    cluster.runFor(1_000);
    equal(asked.length, 4);
    for (const query of asked.slice(1)) query.respond(new Uint8Array(bytes));
    cluster.runFor(1_000);
    equal(stranger.logger.count(/non-running query/), 0);
  }
});
