import { doesNotThrow, equal, ok, throws } from "../../support/assert.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import type { Memberlist } from "../../../lib/memberlist/memberlist.ts";
import { type LocalNode, NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import type { QueryEvent } from "../../../lib/serf/events.ts";
import { type ListedMember, MemberStatus } from "../../../lib/serf/members/member.ts";
import type { MemberlistLife } from "../../../lib/sim/memberlist_life.ts";
import { memberlistCluster } from "../../../lib/sim/sim_cluster.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import type { SimNode } from "../../../lib/sim/sim_node.ts";

/** Forms a cluster, and calls `tamper` with n0's entry of n1. @returns a function that runs the checker for n0. */
function whenTampered(tamper: (state: LocalNode) => void): () => void {
  const cluster = memberlistCluster({ seed: 1, size: 4 });
  cluster.form();
  cluster.node(1).life.updateMeta(Uint8Array.of(1));
  cluster.runFor(3000);
  const state = cluster.node(0).memberlist.node("n1") as LocalNode;
  equal(state.incarnation, 2);
  doesNotThrow(() => cluster.checker!.checkAll());
  tamper(state);
  return () => cluster.checker!.check(cluster.node(0));
}

Deno.test("Checker finds an incarnation that decreased", () => {
  throws(whenTampered((state) => state.incarnation = 1), {
    name: "AssertionError",
    message: /from 0@2 to 0@1/,
  });
});

Deno.test("Checker compares a record with the one that it has replaced", () => {
  const cluster = memberlistCluster({ seed: 1, size: 3 });
  cluster.form();
  const { memberlist } = cluster.node(0);
  const state = memberlist.node("n1")!;
  throws(
    () => cluster.checker!.check(cluster.node(0), [{ ...state, incarnation: 0 } as LocalNode]),
    /0@1 to 0@0/,
  );
});

Deno.test("Checker finds an incarnation that the node has not announced", () => {
  throws(whenTampered((state) => state.incarnation = 3), {
    name: "AssertionError",
    message: /has only announced 2/,
  });
});

Deno.test("Checker finds a dead node that becomes alive without a higher incarnation", () => {
  const cluster = memberlistCluster({ seed: 1, size: 3 });
  cluster.form();
  cluster.node(1).crash();
  ok(cluster.runUntil(() => cluster.allSee(cluster.node(1), "dead"), 60_000));
  const state = cluster.node(0).memberlist.node("n1") as LocalNode;
  state.status = NodeStatus.left;
  throws(() => cluster.checker!.check(cluster.node(0)), /from 2@1 to 3@1/);
  state.status = NodeStatus.alive;
  throws(() => cluster.checker!.check(cluster.node(0)), /from 2@1 to 0@1/);
});

Deno.test("Checker finds a suspect node without a suspicion timer", () => {
  throws(
    whenTampered((state) => state.status = NodeStatus.suspect),
    /has n1 with status 1, which does not match its suspicion timer/,
  );
});

Deno.test("Checker finds a running node that lists itself as dead", () => {
  const cluster = memberlistCluster({ seed: 1, size: 2 });
  cluster.form();
  (cluster.node(0).memberlist.local as LocalNode).status = NodeStatus.dead;
  throws(() => cluster.checker!.check(cluster.node(0)), /has itself with status 2/);
});

Deno.test("Checker finds two joins or two leaves of a node in succession", () => {
  const cluster = memberlistCluster({ seed: 1, size: 2 });
  cluster.form();
  throws(() => cluster.node(0).record("join", "n1"), /two join events of n1/);
  cluster.node(0).record("leave", "n1");
  throws(() => cluster.node(0).record("leave", "n1"), /which had not joined/);
  throws(() => cluster.node(0).record("update", "n1"), /which had not joined/);
});

Deno.test("Checker runs while the cluster runs, and its errors end the run", () => {
  const cluster = memberlistCluster({ seed: 1, size: 4 });
  cluster.form();
  cluster.runFor(1000);
  const before = cluster.checker!.checks;
  cluster.runFor(1000);
  ok(cluster.checker!.checks > before + 10);
  (cluster.node(0).memberlist.node("n1") as LocalNode).incarnation = 9;
  throws(() => cluster.runFor(5000), /has only announced 1/);
});

Deno.test("SerfChecker finds a member whose status differs from that in memberlist", () => {
  const cluster = new SerfCluster({ seed: 1, size: 3 });
  cluster.form();
  doesNotThrow(() => cluster.checker!.checkAll());
  const member: ListedMember = cluster.node(0).life.serf.member("n1")!;
  member.status = MemberStatus.failed;
  throws(() => checkOften(cluster), /n1: memberlist says 0, Serf 4/);
});

/** Runs the checker 20 times, because only every 16th check finds a change that was not made by Serf itself. */
function checkOften(cluster: SerfCluster): void {
  for (let i = 0; i < 20; i++) cluster.checker!.checkAll();
}

Deno.test("SerfChecker finds member events in an impossible order", () => {
  const cluster = new SerfCluster({ seed: 1, size: 3 });
  cluster.form();
  const node = cluster.node(0);
  const members = [node.life.serf.member("n1")!];
  throws(() => cluster.serfChecker!.onEvent(node, { type: "member-join", members }), /which was present/);
  cluster.serfChecker!.onEvent(node, { type: "member-failed", members });
  throws(() => checkOften(cluster), /lists n1 with status 1, but by its events it is failed/);
  throws(() => cluster.serfChecker!.onEvent(node, { type: "member-update", members }), /which was failed/);
  cluster.serfChecker!.forbidUnannouncedDepartures();
  throws(
    () => cluster.serfChecker!.onEvent(node, { type: "member-leave", members }),
    /no leave was announced/,
  );
});

Deno.test("SerfChecker finds a user event that is delivered twice", () => {
  const cluster = new SerfCluster({ seed: 1, size: 2 });
  cluster.form();
  const node = cluster.node(0);
  const event = { type: "user", lTime: 3n, name: "e", payload: Uint8Array.of(1), coalesce: false } as const;
  cluster.serfChecker!.onEvent(node, event);
  cluster.serfChecker!.onEvent(node, { ...event, lTime: 4n });
  cluster.serfChecker!.onEvent(node, { ...event, payload: Uint8Array.of(2) });
  throws(() => cluster.serfChecker!.onEvent(node, { ...event, coalesce: true }), /delivered user e .* twice/);
});

Deno.test("Checker finds a node with status left that has not announced a leave", () => {
  const cluster = memberlistCluster({ seed: 1, size: 3 });
  cluster.form();
  (cluster.node(0).memberlist.node("n1") as LocalNode).status = NodeStatus.left;
  throws(() => cluster.checker!.checkAll(), /n1 has not announced a leave/);
});

Deno.test("SerfChecker finds a running node that does not list itself as alive", () => {
  const cluster = new SerfCluster({ seed: 1, size: 2 });
  cluster.form();
  const self: ListedMember = cluster.node(0).life.serf.localMember();
  self.status = MemberStatus.leaving;
  throws(() => cluster.checker!.checkAll(), /has itself with status 2/);
});

Deno.test("Checker finds too many nodes, broadcasts and timers, and an invalid health score", () => {
  const overfull = (tamper: (life: MemberlistLife, node: SimNode<MemberlistLife>) => void) => {
    const cluster = memberlistCluster({ seed: 1, size: 2 });
    cluster.form();
    doesNotThrow(() => cluster.checker!.checkAll());
    tamper(cluster.node(0).life, cluster.node(0));
    return () => cluster.checker!.check(cluster.node(0));
  };
  const define = (life: MemberlistLife, name: keyof Memberlist, value: unknown) =>
    Object.defineProperty(life.memberlist, name, { value });
  throws(
    overfull((life) => define(life, "nodeCount", 3)),
    /knows 3 nodes/,
  );
  throws(overfull((life) => define(life, "sizes", { pings: 1025, broadcasts: 0 })), /has 1025 pings/);
  throws(
    overfull((life) => define(life, "sizes", { pings: 0, broadcasts: 5 })),
    /and 5 membership broadcasts/,
  );
  for (const score of [-1, 8, NaN]) {
    throws(overfull((life) => define(life, "healthScore", score)), /has a health score/);
  }
  throws(
    overfull((_, { process }) => {
      for (let i = 0; i < 70; i++) process.arm(new Timer(() => {}), 1e6);
    }),
    /has armed [0-9]+ timers/,
  );
});

Deno.test("Checker finds a name that no node of the cluster has", () => {
  const cluster = memberlistCluster({ seed: 1, size: 2 });
  cluster.form();
  const { memberlist } = cluster.node(0);
  const [self] = memberlist.nodes;
  const unknown = Object.assign(Object.create(self!), { name: "x" }) as LocalNode;
  Object.defineProperty(memberlist, "nodes", { value: [unknown] });
  throws(() => cluster.checker!.check(cluster.node(0)), /knows x, which no node of the cluster/);
});

Deno.test("SerfChecker finds a query that is delivered twice", () => {
  const cluster = new SerfCluster({ seed: 1, size: 2 });
  cluster.form();
  const node = cluster.node(0);
  const query = { type: "query", lTime: 3n, id: 7, name: "q" } as QueryEvent;
  cluster.serfChecker!.onEvent(node, query);
  cluster.serfChecker!.onEvent(node, { ...query, id: 8 });
  throws(() => cluster.serfChecker!.onEvent(node, { ...query }), /delivered query q .* twice/);
});

Deno.test("SerfChecker finds a Lamport clock that decreases", () => {
  for (const which of ["member", "event", "query"] as const) {
    const cluster = new SerfCluster({ seed: 1, size: 2 });
    cluster.form();
    const { serf } = cluster.node(0).life;
    const times = { ...serf.lamportTimes, [which]: serf.lamportTimes[which] - 1n };
    doesNotThrow(() => cluster.checker!.checkAll());
    Object.defineProperty(serf, "lamportTimes", { value: times });
    throws(() => cluster.checker!.checkAll(), /its clocks went from/);
  }
});

Deno.test("SerfChecker finds collections beyond their limits", () => {
  const tooLong = [
    ["recentIntents", 4097, /has 4097 recent intents/],
    ["intentQueue", 17, /17 messages in a queue/],
    ["eventQueue", 17, /17 messages in a queue/],
    ["queryQueue", 17, /17 messages in a queue/],
    ["runningQueries", 4097, /runs 4097 queries/],
  ] as const;
  for (const [name, count, message] of tooLong) {
    const cluster = new SerfCluster({ seed: 1, size: 2 });
    cluster.form();
    cluster.serfChecker!.limitQueues(8);
    const { serf } = cluster.node(0).life;
    const { sizes } = serf;
    Object.defineProperty(serf, "sizes", { value: { ...sizes, [name]: count - 1 }, configurable: true });
    doesNotThrow(() => checkOften(cluster));
    Object.defineProperty(serf, "sizes", { value: { ...sizes, [name]: count } });
    throws(() => checkOften(cluster), message);
  }
});
