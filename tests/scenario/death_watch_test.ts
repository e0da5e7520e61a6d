/** The death watch in simulated clusters: it reports killed processes within three seconds, and no other members. */
import { equal, ok } from "../support/assert.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import { NodeStatus } from "../../lib/memberlist/state/node_state.ts";
import { crashAndDetect } from "../lab/paper/detection.ts";
import { ANY_HOST, CutKind, type LinkConditions } from "../../lib/sim/faults.ts";
import type { MemberlistLife } from "../../lib/sim/memberlist_life.ts";
import { dead } from "../support/fakes/memberlist.ts";
import { memberlistCluster, type SimCluster } from "../../lib/sim/sim_cluster.ts";
import { seeds, sized } from "../support/size.ts";

type Cluster = SimCluster<MemberlistLife>;

/** An idle cluster whose members have open streams for the death watch. */
function restingCluster(seed: number, size: number, conditions: Partial<LinkConditions> = {}): Cluster {
  const cluster = memberlistCluster({ seed, size });
  cluster.world.faults.setEverywhere(conditions);
  cluster.form();
  cluster.runFor(20_000 + seed * 137 % 1_000);
  for (const node of cluster.nodes) node.clearEvents();
  ok(cluster.world.network.counters.streamsKeptOpen >= 2 * Math.min(3, size - 1) * size);
  return cluster;
}

/**
 * Kills the second member in each of several clusters.
 * @returns the longest time until all members have reported it.
 */
function detectionMs(size: number, count: number, withNetwork = false): number {
  let mostMs = 0;
  for (let seed = 1; seed <= count; seed++) {
    const cluster = restingCluster(seed, size);
    const victim = cluster.node(1);
    const crash = withNetwork ? () => victim.crashWithNetwork() : undefined;
    const limits = { eventType: "leave", until: "all", limitMs: 60_000, crash } as const;
    const { members, timesMs } = crashAndDetect(cluster, victim, limits);
    equal(timesMs.length, members);
    equal(cluster.countEvents("leave"), members, "only the victim is reported");
    mostMs = Math.max(mostMs, timesMs.at(-1)!);
  }
  return mostMs;
}

Deno.test("cluster: death watch: all other members report a killed process within three seconds", () => {
  for (const [size, count] of [[2, 10], [3, 10], [10, 20]] as const) {
    const mostMs = detectionMs(size, count);
    ok(mostMs >= 2_500 && mostMs < 3_000, `${size} members: ${mostMs} ms`);
  }
});

Deno.test("cluster: death watch: all other members report a killed container within four seconds, even if its network is removed too", () => {
  const mostMs = detectionMs(10, 10, true);
  // Each member checks the report by a connection before it passes the report on. Without a network, this takes 0.5 s.
  ok(mostMs < 4_000, `${mostMs} ms`);
});

Deno.test("cluster: death watch: a process that returns within 2.4 seconds is not reported", () => {
  // The seed also gives the time for which the process is down.
  const allSeeds = Array.from({ length: 24 }, (_, index) => index + 1);
  for (const size of [2, 3, 10]) {
    for (const seed of sized([1, 12, 23, 24], allSeeds)) {
      const cluster = restingCluster(seed, size);
      const node = cluster.node(1);
      node.crashAndRestart(seed * 100, () => {
        if (seed % 2 === 0) cluster.join(node, cluster.node(0));
      });
      cluster.runFor(30_000);
      equal(cluster.countEvents("leave", node.name), 0, `${size} members, down for ${seed * 100} ms`);
    }
  }
});

Deno.test("cluster: death watch: a member that is shut down and restarted after 3.5 seconds is not reported", () => {
  for (const seed of seeds(6, 20)) {
    const cluster = restingCluster(seed, 10);
    const node = cluster.node(1);
    node.shutdown();
    cluster.runFor(3_500);
    node.start();
    cluster.join(node, cluster.node(0));
    cluster.runFor(30_000);
    equal(cluster.countEvents("leave", node.name), 0);
  }
});

Deno.test("cluster: death watch: members that are killed and restarted in turn, or all at once, are not reported", () => {
  for (const betweenMs of [3_000, 100]) {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = restingCluster(seed, 10);
      const restart = (index: number) => {
        const node = cluster.node(index);
        const isSeed = () => {
          const other = cluster.running.find((each) => each !== node);
          if (other !== undefined) cluster.join(node, other);
        };
        node.crashAndRestart(300 + (seed * 97 + index * 331) % 1_500, isSeed);
      };
      cluster.nodes.forEach((_, i) => cluster.world.clock.arm(new Timer(() => restart(i)), i * betweenMs));
      cluster.runFor(60_000);
      equal(cluster.countEvents("leave"), 0);
      ok(cluster.converged(), cluster.describe());
    }
  }
});

/** A middlebox resets both ends of each connection that is idle for half a minute. */
const MIDDLEBOX = { idleLimitMs: 30_000, idleResets: "both" } as const;

Deno.test("cluster: death watch: no member is reported when a middlebox resets idle connections", () => {
  for (const lossRatio of [0, 0.1]) {
    const cluster = restingCluster(1, 20, { ...MIDDLEBOX, lossRatio });
    cluster.runFor(300_000);
    ok(cluster.world.network.counters.streamsEnded > 500);
    equal(cluster.countEvents("leave"), 0);
  }
});

Deno.test("cluster: death watch: no member is reported when a middlebox or a firewall also refuses new connections", () => {
  for (const hosts of [[2], [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]]) {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = restingCluster(seed, 10, MIDDLEBOX);
      const { faults } = cluster.world;
      for (const index of hosts) faults.cut(ANY_HOST, cluster.node(index).host, CutKind.connections);
      cluster.runFor(60_000);
      ok(faults.stopped.byRefusal > 0);
      equal(cluster.countEvents("leave"), 0);
    }
  }
});

Deno.test("cluster: death watch: a member whose gateway closes and refuses all connections for a moment reports no failure", () => {
  for (const seed of seeds(6, 20)) {
    const cluster = restingCluster(seed, 10);
    const lonely = cluster.node(0);
    const { faults, clock } = cluster.world;
    for (const node of cluster.nodes.slice(1)) {
      faults.cut(lonely.host, node.host, CutKind.connections);
      faults.cut(lonely.host, node.host, CutKind.datagrams);
      faults.cut(node.host, lonely.host, CutKind.datagrams);
    }
    for (const node of cluster.nodes.slice(1)) node.process.dropConnections();
    // At the end of this time, the probes have failed.
    clock.arm(new Timer(() => faults.heal()), 2_600);
    cluster.runFor(60_000);
    equal(cluster.countEvents("leave"), 0, `seed ${seed}`);
  }
});

Deno.test("cluster: death watch: after a forged report about an alive member, no member reports that member as failed", () => {
  const cluster = restingCluster(1, 10);
  const victim = cluster.node(3);
  for (const node of cluster.nodes) {
    if (node === victim) continue;
    node.memberlist.onPacket(cluster.node(4).address, dead(victim.name, 1, "n4", true));
  }
  cluster.runFor(30_000);
  equal(cluster.countEvents("leave"), 0);
  ok(victim.memberlist.local.incarnation > 1, "it has refuted");
});

Deno.test("cluster: death watch: only the prober detects a frozen process", () => {
  const cluster = restingCluster(1, 10);
  const frozen = cluster.node(2);
  frozen.process.blockFor(60_000);
  cluster.runFor(4_000);
  equal(cluster.countEvents("leave"), 0);
  ok(cluster.runUntil(() => cluster.allSee(frozen, "dead", "unknown"), 55_000), cluster.describe());
  equal(cluster.node(0).memberlist.node(frozen.name)!.status, NodeStatus.dead);
});

/**
 * Removes the forwarder in front of a running member for 3 s. The streams that others have opened end, their connections
 * are refused, and their packets are lost.
 * @param isSidecar true if the member's own traffic passes the forwarder too.
 */
function removeForwarder(cluster: Cluster, isSidecar: boolean): void {
  const { faults, clock } = cluster.world;
  const { host, process } = cluster.node(1);
  faults.cut(ANY_HOST, host, CutKind.connections);
  faults.cut(ANY_HOST, host, CutKind.datagrams);
  if (isSidecar) faults.cut(host, ANY_HOST, CutKind.datagrams);
  for (const connection of process.connections) connection.forget("both");
  clock.arm(new Timer(() => faults.heal()), 3_000);
  cluster.runFor(30_000);
}

Deno.test("cluster: death watch: a member whose port forwarder is down for 3 seconds is not reported", () => {
  for (const [size, count] of [[2, 5], [3, 5], [10, sized(3, 10)], [50, sized(1, 2)]] as const) {
    for (let seed = 1; seed <= count; seed++) {
      const cluster = restingCluster(seed, size);
      removeForwarder(cluster, false);
      equal(cluster.countEvents("leave"), 0, `${size} members, seed ${seed}`);
    }
  }
});

Deno.test("cluster: death watch: a member whose sidecar is down for 3 seconds is reported, unless it has turned the watch off", () => {
  for (const deathWatch of [true, false]) {
    const cluster = memberlistCluster(
      { seed: 1, size: 10 },
      ({ name }) => ({ options: name === "n1" ? { deathWatch } : {} }),
    );
    cluster.form();
    cluster.runFor(20_000);
    removeForwarder(cluster, true);
    equal(cluster.countEvents("leave", "n1") > 0, deathWatch);
  }
});

Deno.test("cluster: death watch: a process that exits just after one stream was reset is reported within three seconds", () => {
  const cluster = restingCluster(1, 2);
  const victim = cluster.node(1);
  [...victim.process.connections][0]!.forget("both");
  cluster.runFor(100);
  const { timesMs } = crashAndDetect(cluster, victim, { eventType: "leave", until: "all", limitMs: 60_000 });
  ok(timesMs[0]! < 3_000, `${timesMs[0]} ms`);
});
