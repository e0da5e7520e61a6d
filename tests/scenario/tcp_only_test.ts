/** A firewall drops UDP, so there is no gossip. Probes are answered over TCP, and suspicions must end that way too. */
import { equal, ok } from "../support/assert.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";

const SEEDS = [1, 2, 3, 4];
/** Longer than a suspicion without confirmations. */
const OBSERVE_MS = 40_000;

/** @param dropped all datagrams, or only those to or from the second member. */
function withoutUdp(seed: number, size: number, dropped: "all" | "to" | "from" = "all") {
  const cluster = new SerfCluster({ seed, size });
  const { faults } = cluster.world;
  const member = cluster.node(1);
  cluster.form();
  cluster.runFor(5_000);
  if (dropped === "to") faults.cut(ANY_HOST, member.host, CutKind.datagrams);
  for (const { host } of { all: cluster.nodes, from: [member], to: [] }[dropped]) {
    faults.cut(host, ANY_HOST, CutKind.datagrams);
  }
  cluster.runFor(3_000 + seed * 250);
  return { cluster, member };
}

function startAfter(cluster: SerfCluster, downMs: number): void {
  cluster.runFor(downMs);
  cluster.node(1).start();
  cluster.join(cluster.node(1), cluster.node(0));
}

for (const end of ["shutdown", "crash"] as const) {
  Deno.test(`only TCP passes: a member that starts again soon after a ${end} is not reported as failed`, () => {
    for (const [size, dropped] of [[2, "all"], [4, "all"], [4, "to"], [4, "from"]] as const) {
      for (const seed of SEEDS) {
        const { cluster, member } = withoutUdp(seed, size, dropped);
        member[end]();
        startAfter(cluster, seed * 500);
        cluster.runFor(OBSERVE_MS);
        equal(cluster.countEvents("member-failed"), 0, `${size} members, ${dropped}, seed ${seed}`);
      }
    }
  });
}

Deno.test("only TCP passes: a restart that takes 3.5 s is not reported as a failure in a cluster of two", () => {
  for (const seed of SEEDS) {
    const { cluster, member } = withoutUdp(seed, 2);
    member.shutdown();
    startAfter(cluster, 3_500);
    cluster.runFor(OBSERVE_MS);
    equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
  }
});

Deno.test("only TCP passes: a member that was paused is not reported as failed", () => {
  for (const seed of SEEDS) {
    const { cluster, member } = withoutUdp(seed, 4);
    member.process.blockFor(3_500);
    cluster.runFor(OBSERVE_MS);
    equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
  }
});

Deno.test("only TCP passes: a stopped member is reported as failed, and is listed as alive within seconds of its return", () => {
  for (const seed of SEEDS) {
    const { cluster, member } = withoutUdp(seed, 4);
    member.shutdown();
    ok(cluster.runUntil(() => cluster.allSeeMember(member, "failed"), OBSERVE_MS), `seed ${seed}`);
    startAfter(cluster, seed * 15_000);
    ok(cluster.runUntil(() => cluster.allSeeMember(member, "alive"), 12_000), cluster.describeMembers());
  }
});

Deno.test("only TCP passes: new tags reach all members within seconds, and the extra push/pulls then stop", () => {
  for (const seed of SEEDS) {
    const { cluster, member } = withoutUdp(seed, 4);
    const { counters } = member.memberlist;
    member.life.setTags({ version: "2" });
    ok(cluster.runUntil(() => cluster.membersConverged(), 7_000), `seed ${seed}`);
    const before = counters.pushPulls;
    cluster.runFor(30_000);
    ok(counters.pushPulls - before <= 4, "each member has one periodic push/pull in this time");
  }
});

Deno.test("a member that reaches the others over TCP, but that nobody reaches, is still reported", () => {
  for (const seed of SEEDS) {
    const { cluster, member } = withoutUdp(seed, 4, "to");
    cluster.world.faults.cut(ANY_HOST, member.host, CutKind.handshakes);
    ok(cluster.runUntil(() => cluster.allSeeMember(member, "failed"), 60_000), `seed ${seed}`);
  }
});
