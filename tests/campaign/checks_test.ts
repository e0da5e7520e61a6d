import { deepEqual, doesNotThrow, equal, ok, throws } from "../support/assert.ts";
import type { QuerySink } from "../../lib/serf/queries/query_collector.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { Agreement } from "./agreement.ts";
import { FAULTS, planOf } from "./plan.ts";
import { Workload } from "./workload.ts";
import { CampaignWorld, type Member } from "./world.ts";

/** A cluster of three members that agree. */
function agreedWorld() {
  const world = new CampaignWorld(planOf(2, { size: 3, without: FAULTS }));
  world.cluster.form();
  const agreement = new Agreement(world);
  ok(agreement.isAgreed());
  return { world, agreement, nodes: world.cluster.nodes as readonly [Member, Member, Member] };
}

/** `a` prunes `b`, and the network loses `b`'s answer to the ping. */
function pruneUnanswered(world: CampaignWorld, a: Member, b: Member): void {
  const { faults } = world.cluster.world;
  faults.setEverywhere({ lossRatio: 1 });
  a.life.serf.forceLeave(b.name, true, () => {});
  world.cluster.runFor(1000);
  faults.setEverywhere({ lossRatio: 0 });
}

Deno.test("Agreement finds members that never agree", () => {
  const { world, agreement, nodes: [a, b, c] } = agreedWorld();
  world.cluster.world.faults.partition([[a.host], [b.host, c.host]]);
  ok(world.cluster.settles(() => !agreement.isAgreed()));
  throws(() => agreement.agree(), /3 members do not agree after [0-9.]+ ms:\n/);
});

Deno.test("Agreement finds parts that cannot reconnect although no fault isolated them", () => {
  const { world, agreement, nodes: [a, b, c] } = agreedWorld();
  world.cluster.world.faults.partition([[a.host], [b.host, c.host]]);
  for (const { life } of [a, b, c]) Object.defineProperty(life.serf, "member", { value: () => undefined });
  throws(() => agreement.agree(), /parts that cannot reconnect, of these sizes: (2,1|1,2)/);
});

Deno.test("Agreement finds a member that another member lists with wrong tags or not at all", () => {
  const { world, agreement, nodes: [a, b] } = agreedWorld();
  const { tags } = a.life.serf.member(b.name)!;
  Object.defineProperty(a.life.serf.member(b.name)!, "tags", {
    value: new Map([["life", "9"]]),
    configurable: true,
  });
  ok(!agreement.isAgreed());
  Object.defineProperty(a.life.serf.member(b.name)!, "tags", { value: tags, configurable: true });
  ok(agreement.isAgreed());
  const member = a.life.serf.member.bind(a.life.serf);
  a.life.serf.member = (name) => name === b.name ? undefined : member(name);
  ok(!agreement.isAgreed());
  world.recordOf(a).pruned.add(b.name);
  ok(agreement.isAgreed(), "a pruned member need not be listed");
});

Deno.test("Agreement finds a member that another member lists at an old address", () => {
  const { agreement, nodes: [a, b] } = agreedWorld();
  ok(agreement.isAgreed());
  Object.defineProperty(a.life.serf.member(b.name)!, "port", { value: b.address.port + 1 });
  ok(!agreement.isAgreed());
});

Deno.test("FalsePositiveChecker finds a report that a running, reachable member has failed", () => {
  const { world, agreement, nodes: [a, b] } = agreedWorld();
  const { falsePositives } = world;
  const member = a.life.serf.member(b.name)!;
  const report = () => falsePositives.onEvent(a, { type: "member-failed", members: [member] });
  const found = /n0 reports that n1 has failed, although it runs/;
  falsePositives.beginFaults(["crash", "loss"]);
  doesNotThrow(report);
  falsePositives.beginFaults(["crash"]);
  throws(report, found);
  b.crash();
  doesNotThrow(report);
  world.start(b);
  doesNotThrow(report, "the report may be about the life before");
  world.join(b, 1);
  agreement.agree();
  world.cluster.runFor(3_000);
  throws(report, found);
  falsePositives.beginFaults(["tcp-only", "firewall"]);
  doesNotThrow(report);
  falsePositives.beginAgreement();
  throws(report, found);
  equal(falsePositives.confirmed, 2);
});

Deno.test("FalsePositiveChecker excuses a member that has moved only if it cannot join through its snapshot", () => {
  const reportAfterMove = (prepare: (world: CampaignWorld, moving: Member) => void, faults = []) => {
    const { world, nodes: [a, b] } = agreedWorld();
    const atOldAddress = a.life.serf.member(b.name)!;
    world.cluster.runFor(1_000);
    b.crash();
    prepare(world, b);
    b.address = world.freshAddress();
    b.start();
    equal(b.life.serf.members().length, 1);
    world.falsePositives.beginFaults(["move", ...faults]);
    return () => world.falsePositives.onEvent(a, { type: "member-failed", members: [atOldAddress] });
  };
  throws(reportAfterMove(() => {}), /n0 reports that n1 has failed, although it runs/);
  doesNotThrow(reportAfterMove((world, { name }) => world.disks.set(name, new SimDisk())));
  doesNotThrow(reportAfterMove((world) => world.cluster.running.forEach((other) => other.crash())));
  doesNotThrow(reportAfterMove(() => {}, ["firewall"]));
});

Deno.test("FalsePositiveChecker accepts a late report of a move only if the observer restarted during the move", () => {
  const report =
    ({ moves = [true], restartAfterMs = 2_000, reportAfterMs = 2_000, isFound = true }) => () => {
      const { world, nodes: [a, b] } = agreedWorld();
      const { cluster, falsePositives } = world;
      const { name, ip, port } = a.life.serf.member(b.name)!;
      falsePositives.beginFaults(["move"]);
      for (const isMove of moves) {
        b.crash();
        if (isMove) b.address = world.freshAddress();
        world.start(b);
      }
      world.join(b, 1);
      cluster.runFor(restartAfterMs);
      falsePositives.onRestart(a);
      cluster.runFor(reportAfterMs);
      falsePositives.onEvent(a, { type: "member-failed", members: [{ name, ip, port }] });
      if (!isFound) b.address = world.freshAddress();
      cluster.runFor(1);
    };
  doesNotThrow(report({}));
  doesNotThrow(report({ reportAfterMs: 6_000 }));
  const changes = [
    { moves: [false] },
    { moves: [true, false] },
    { restartAfterMs: 4_000 },
    { reportAfterMs: 4_000, isFound: false },
    { reportAfterMs: 8_000 },
  ];
  for (const change of changes) {
    throws(report(change), /although it runs/);
  }
});

Deno.test("CampaignWorld allows a pruned member to be missing from a member list until it rejoins", () => {
  const { world, agreement, nodes: [a, b] } = agreedWorld();
  world.pruned.add(b.name);
  world.cluster.serfChecker!.expectDeparture(b.name);
  pruneUnanswered(world, a, b);
  ok(world.recordOf(a).pruned.has(b.name));
  ok(agreement.isAgreed());
  b.crash();
  ok(world.cluster.settles(() => world.cluster.allSee(b, "dead")));
  world.start(b);
  world.join(b, 1);
  agreement.agree();
  equal(world.recordOf(a).pruned.size, 0);
  equal(a.life.sight(b.name), "alive");
});

Deno.test("CampaignWorld finds a member that is removed while alive and was not pruned", () => {
  const { world, nodes: [a, b] } = agreedWorld();
  // A prune also emits a leave, which another checker would report first.
  world.cluster.serfChecker!.expectDeparture(b.name);
  throws(() => pruneUnanswered(world, a, b), /removed n1, which is alive and was not pruned/);
});

Deno.test("CampaignWorld finds an event that a member delivers again after a restart", () => {
  const { world, nodes: [a, b] } = agreedWorld();
  a.life.serf.userEvent("old", new Uint8Array(0), false);
  world.cluster.runFor(1_000);
  // This node has forgotten the event, although its snapshot seems to have it.
  b.crash();
  world.disks.get(b.name)?.wipe();
  b.start();
  world.recordOf(b).startEventTime = 1n;
  world.join(b, 1);
  throws(() => world.cluster.runFor(60_000), /n1 delivered old of Lamport time 1 again/);
});

Deno.test("Workload.missing() lists the members that lack an event, except those that ignore it as old", () => {
  const { world, nodes: [a, b, c] } = agreedWorld();
  const workload = new Workload(world);
  workload.send(a);
  ok(world.cluster.settles(() => workload.missing().length === 0 && a.life.userEvents.length === 1));
  b.life.userEvents.length = c.life.userEvents.length = 0;
  deepEqual(workload.missing().map(({ member }) => member.name), [b.name, c.name]);
  world.recordOf(b).startEventTime = 1n;
  deepEqual(workload.missing().map(({ member }) => member.name), [c.name]);
  world.recordOf(b).startEventTime = -1n;
  world.recordOf(b).ignoresOld = true;
  deepEqual(workload.missing().map(({ member }) => member.name), [c.name]);
  world.recordOf(b).ignoresOld = false;
  world.recordOf(b).ignoredTime = 1n;
  deepEqual(workload.missing().map(({ member }) => member.name), [c.name]);
  world.recordOf(c).startEventTime = 1n;
  equal(workload.missing().length, 0);
});

Deno.test("Workload finds a duplicate answer, a duplicate ack and a duplicate end of a query", () => {
  const { world, nodes: [a] } = agreedWorld();
  const sinks: QuerySink[] = [];
  const query = a.life.serf.query.bind(a.life.serf);
  a.life.serf.query = (name, payload, params, sink) => {
    sinks.push(sink);
    return query(name, payload, params, sink);
  };
  new Workload(world).ask(a);
  const [sink] = sinks as [QuerySink];
  sink.onAck("n1");
  sink.onResponse("n1", new Uint8Array(0));
  doesNotThrow(() => sink.onResponse("n2", new Uint8Array(0)));
  throws(() => sink.onResponse("n1", new Uint8Array(0)), /n0 got two answers from n1 to q0/);
  throws(() => sink.onAck("n1"), /n0 got two acks from n1 to q0/);
  sink.onDone();
  throws(() => sink.onDone(), /q0 ended twice/);
});

Deno.test("Agreement restarts a member with the operator's keys if others lack its primary key", () => {
  const plan = Array.from({ length: 50 }, (_, seed) => planOf(seed, { size: 3, without: FAULTS }))
    .find(({ encrypted }) => encrypted)!;
  const world = new CampaignWorld(plan);
  world.cluster.form();
  const member = world.cluster.node(1);
  // As if a step of an old key rotation had arrived late.
  const oldKey = new Uint8Array(16).fill(9);
  member.memberlist.keyring!.install(oldKey);
  member.memberlist.keyring!.use(oldKey);
  new Agreement(world).agree();
  equal(world.counts.get("keyrings repaired by the operator"), 1);
  ok(!member.memberlist.keyring!.has(oldKey));
});
