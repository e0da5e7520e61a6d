/** Gaps, starting points, acknowledgements and limits of the log of user events, in simulated clusters. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import type { EventLog } from "../../lib/serf/event_log/event_log.ts";
import type { EventGap } from "../../lib/serf/event_log/gap_reports.ts";
import { createLogMessage, encodeLogMessage } from "../../lib/serf/event_log/log_messages.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";

type Node = SimNode<SerfLife>;
const HOUR_MS = 3_600_000;

/** Creates `size` nodes, of which the first `members` form a cluster. */
function create(size: number, members = size, choose: (node: Node) => SerfLifeOptions = () => ({})) {
  const cluster = new SerfCluster({ seed: 3, size, checked: false, traced: false }, choose);
  form(cluster, cluster.nodes.slice(0, members));
  return cluster;
}

function form(cluster: SerfCluster, nodes: readonly Node[]): void {
  for (const node of nodes) node.start();
  for (const node of nodes.slice(1)) cluster.join(node, nodes[0]!);
  cluster.runFor(3_000);
}

function send(node: Node, prefix: string, count = 1, bytes = 0, done?: () => void): string[] {
  const names = Array.from({ length: count }, (_, i) => `${prefix}${i}`);
  for (const name of names) node.life.serf.userEvent(name, new Uint8Array(bytes), false, done);
  return names;
}

const heard = (node: Node) => node.life.userEvents.map(({ name }) => name);

function gapsOf(node: Node): Omit<EventGap, "log">[] {
  const gaps: Omit<EventGap, "log">[] = [];
  node.life.serf.events.onGap = ({ sender, count }) => gaps.push({ sender, count });
  return gaps;
}

/** Gives nodes a snapshot and a file of positions. */
function withDisks() {
  const disks = new Map<string, SimDisk>();
  const diskOf = (name: string) => disks.get(name) ?? disks.set(name, new SimDisk()).get(name)!;
  const files = ({ name }: Node) => ({
    storage: diskOf(name).open(),
    eventStorage: diskOf(`${name}.events`).open(),
  });
  return { diskOf, files };
}

Deno.test("event log: a gap holds later events back for 5 s, is then reported, and a late event is still delivered", () => {
  const cluster = create(3);
  const { faults } = cluster.world;
  const [a, , c] = cluster.nodes;
  const gaps = gapsOf(c!);
  faults.cut(ANY_HOST, c!.host);
  send(a!, "first");
  cluster.runFor(1_500);
  faults.repair(ANY_HOST, c!.host, CutKind.datagrams);
  send(a!, "second");
  cluster.runFor(3_400);
  deepEqual([heard(c!), gaps], [[], []]);
  cluster.runFor(1_700);
  deepEqual([heard(c!), gaps], [["second0"], [{ sender: "n0", count: 1 }]]);
  equal(c!.logger.lines.filter((line) => line.includes("Missed 1 user event from n0")).length, 1);
  faults.heal();
  cluster.runFor(10_000);
  deepEqual(heard(c!), ["second0", "first0"]);
  const { missed, late } = c!.life.serf.events.missed.get("n0")!;
  deepEqual([missed, late], [1, 1]);
});

Deno.test("event log: a member reports the events that all logs have dropped, and a flood does not evict another sender's event", () => {
  const cluster = create(3, 3, () => ({ options: { userEventBytesMax: 9_216 } }));
  const [a, b, c] = cluster.nodes;
  const gaps = gapsOf(c!);
  cluster.partition([[0, 1], [2]]);
  send(b!, "quiet");
  for (let i = 0; i < 20; i++) {
    send(a!, `flood${i} `, 100, 9_000);
    cluster.runFor(100);
  }
  for (const { life } of [a!, b!]) ok(life.serf.events.sizes.bytes < 16.1 * 2 ** 20);
  cluster.world.faults.heal();
  cluster.runFor(20_000);
  ok(heard(c!).includes("quiet0"));
  deepEqual(gaps, [{ sender: "n0", count: 2_001 - heard(c!).length }]);
  ok(gaps[0]!.count < 400);
});

Deno.test("event log: a new member gets no earlier events, or the last 512 if it joins with replay", () => {
  const cluster = create(5, 3);
  const [a, b, , plain, replaying] = cluster.nodes;
  const old = send(a!, "old", 700);
  cluster.runFor(100);
  for (const node of [plain!, replaying!]) node.start();
  plain!.life.serf.join([b!.address], true, () => {});
  replaying!.life.serf.join([b!.address], false, () => {});
  cluster.runFor(10);
  const fresh = send(a!, "new", 50);
  cluster.runFor(70_000);
  deepEqual(heard(plain!), fresh);
  deepEqual(heard(replaying!), [...old.slice(-512), ...fresh]);
  for (const { life } of cluster.nodes) equal(life.serf.events.missed.size, 0);
});

Deno.test("event log: events from a member that joined during a partition reach the other side afterwards", () => {
  const cluster = create(4, 3);
  const [a, , c, joiner] = cluster.nodes;
  cluster.partition([[0, 1, 3], [2]]);
  cluster.runFor(20_000);
  joiner!.start();
  cluster.join(joiner!, a!);
  cluster.runFor(1_000);
  const sent = send(joiner!, "e", 700);
  cluster.runFor(5_000);
  cluster.world.faults.heal();
  c!.life.serf.join([joiner!.address], true, () => {});
  cluster.runFor(10_000);
  deepEqual(heard(c!), sent);
});

for (const [from, to] of [[0, 3], [3, 0]] as const) {
  Deno.test(`event log: two clusters that merge exchange at most the last 512 events, when n${from} joins n${to}`, () => {
    const cluster = create(6, 3);
    form(cluster, cluster.nodes.slice(3));
    send(cluster.node(1), "a", 1_500);
    send(cluster.node(4), "b", 900);
    cluster.runFor(2_000);
    cluster.join(cluster.node(from), cluster.node(to));
    cluster.runFor(65_000);
    const after = [...send(cluster.node(1), "after a", 30), ...send(cluster.node(4), "after b", 30)];
    cluster.runFor(5_000);
    cluster.nodes.forEach((node, index) => {
      const foreign = heard(node).filter((name) => (index < 3 ? /^b\d/ : /^a\d/).test(name));
      ok(foreign.length <= 512, `${node.name}: ${foreign.length}`);
      deepEqual(heard(node).filter((name) => name.startsWith("after")).sort(), after.toSorted());
      equal(node.life.serf.events.missed.size, 0);
    });
  });
}

Deno.test("event log: a new coalescing event is not outdated, even if an earlier sender's clock is a year ahead", () => {
  const cluster = create(4, 3);
  const [a, b, c, joiner] = cluster.nodes;
  const { process } = a!;
  const wallMs = process.wallMs.bind(process);
  process.wallMs = () => wallMs() + 365 * 24 * HOUR_MS;
  const deploy = (node: Node) => {
    node.life.serf.userEvent("deploy", null, true);
    cluster.runFor(2_000);
  };
  deploy(a!);
  deploy(b!);
  joiner!.start();
  joiner!.life.serf.join([c!.address], true, () => {});
  cluster.runFor(100);
  deploy(joiner!);
  deepEqual(c!.life.userEvents.map(({ isOutdated }) => isOutdated), [false, false, false]);
});

Deno.test("event log: acknowledgments are delayed only while more than 1 MiB of events has reached no other member", () => {
  const cluster = create(3);
  const a = cluster.node(0);
  let answered = 0;
  cluster.partition([[0], [1, 2]]);
  send(a, "e", 3_000, 400, () => answered++);
  cluster.runFor(1_000);
  ok(answered > 2_000 && answered < 2_600, `${answered}`);
  cluster.world.faults.heal();
  cluster.runFor(2_000);
  equal(answered, 3_000);
});

Deno.test("event log: a member with no reachable peers acknowledges events and finishes its handover at once", () => {
  const cluster = create(2);
  const a = cluster.node(0);
  let answered = 0;
  let isHandedOver = false;
  cluster.node(1).crash();
  cluster.runFor(20_000);
  send(a, "e", 3_000, 400, () => answered++);
  a.life.serf.handOver(() => isHandedOver = true);
  cluster.runFor(0);
  deepEqual([answered, isHandedOver], [3_000, true]);
});

Deno.test("event log: a burst is delivered in batches that fit into the queue of an event stream", () => {
  const cluster = create(3);
  send(cluster.node(0), "e", 3_000);
  cluster.runFor(1_000);
  for (const { events } of cluster.nodes) {
    const times = events.filter(({ type }) => type === "user").map(({ atMs }) => atMs);
    equal(times.length, 3_000);
    ok(times.every((atMs, i) => i < 256 || atMs - times[i - 256]! >= 5));
  }
});

Deno.test("event log: all but the last 512 events expire after an hour, without causing a repeat or a gap", () => {
  const slow = { probeIntervalMs: 600_000, pushPullIntervalMs: HOUR_MS };
  const cluster = create(2, 2, () => ({ memberlist: slow }));
  const [a, b] = cluster.nodes;
  const sent = send(a!, "e", 600);
  const sizes = () => b!.life.serf.events.sizes;
  cluster.runFor(1_000);
  const { bytes } = sizes();
  cluster.runFor(2 * HOUR_MS);
  ok(sizes().bytes < bytes * 513 / 600 && sizes().bytes > bytes * 510 / 600);
  cluster.runFor(71 * HOUR_MS);
  sent.push(...send(a!, "again", 512));
  cluster.runFor(2 * HOUR_MS);
  ok(sizes().logs === 2 && sizes().bytes < bytes * 530 / 600);
  deepEqual([heard(b!), b!.life.serf.events.missed.size], [sent, 0]);
});

for (const absence of ["was down", "was cut off", "was cut off and restarts"] as const) {
  Deno.test(`event log: after four days, a member that ${absence} gets exactly the events that it missed`, () => {
    const { files } = withDisks();
    const slow = { probeIntervalMs: 600_000, pushPullIntervalMs: HOUR_MS };
    const options = { reconnectIntervalMs: HOUR_MS };
    const cluster = create(2, 2, (node) => ({ ...files(node), options, memberlist: slow }));
    const [a, b] = cluster.nodes;
    const away: string[] = [];
    send(a!, "before", 3);
    cluster.runFor(2_000);
    if (absence === "was down") b!.shutdown();
    else cluster.partition([[0], [1]]);
    for (let i = 0; i < 8; i++) {
      cluster.runFor(12 * HOUR_MS);
      away.push(...send(a!, `away${i} `));
    }
    if (absence === "was cut off and restarts") b!.shutdown();
    cluster.world.faults.heal();
    if (!b!.running) b!.start();
    const earlier = heard(b!).length;
    b!.life.serf.join([a!.address], true, () => {});
    cluster.runFor(10_000);
    deepEqual([heard(b!).slice(earlier), b!.life.serf.events.missed.size], [away, 0]);
  });
}

Deno.test("event log: after a torn write, the last event is missing from the journal, and is delivered again", () => {
  const { diskOf, files } = withDisks();
  const cluster = create(2, 2, (node) => ({
    ...files(node),
    onEvent: (event) => event.type === "user" && node.life.serf.events.journal!.append(event.name),
  }));
  const [a, b] = cluster.nodes;
  const disk = diskOf("n1.events");
  send(a!, "first");
  cluster.runFor(100);
  send(a!, "second");
  cluster.runFor(100);
  b!.crash();
  disk.content = disk.content.slice(0, -3);
  b!.start();
  deepEqual(b!.life.serf.events.journal!.restored, ["first0"]);
  cluster.runFor(3_000);
  deepEqual(heard(b!), ["second0"]);
});

Deno.test("event log: no event is lost or repeated when a member is downgraded and upgraded again", () => {
  const { files } = withDisks();
  let isStandard = false;
  const cluster = create(
    2,
    2,
    (node) =>
      isStandard ? { storage: files(node).storage, memberlist: { delegateProtocol: 2 } } : files(node),
  );
  const [a, b] = cluster.nodes;
  const restart = (standard: boolean, name: string) => {
    b!.shutdown();
    isStandard = standard;
    send(a!, name);
    cluster.runFor(2_000);
    b!.start();
    cluster.runFor(5_000);
    deepEqual(heard(b!), [`${name}0`]);
  };
  restart(false, "first");
  restart(true, "rolled back");
  restart(false, "upgraded");
});

Deno.test("event log: after a leave without rejoin_after_leave, a member skips the events sent in its absence", () => {
  const cluster = create(3, 3, withDisks().files);
  const [a, b] = cluster.nodes;
  send(a!, "before");
  cluster.leave(b!);
  cluster.runFor(5_000);
  b!.shutdown();
  send(a!, "away", 5);
  cluster.runFor(2_000);
  b!.start();
  const causes: string[] = [];
  b!.life.serf.events.onSkipped = (cause) => causes.push(cause);
  b!.life.serf.join([a!.address], true, () => {});
  cluster.runFor(100);
  send(a!, "after");
  cluster.runFor(40_000);
  deepEqual([heard(b!), b!.life.serf.events.missed.size], [["after0"], 0]);
  deepEqual([causes, b!.logger.count(/since this node left the cluster are skipped/)], [["left"], 1]);
});

Deno.test("event log: a cluster gets the last 512 events that a new member sent while it was alone", () => {
  const cluster = create(3, 2);
  const [a, b, joiner] = cluster.nodes;
  joiner!.start();
  const alone = send(joiner!, "alone", 900);
  cluster.runFor(1_000);
  cluster.join(joiner!, a!);
  cluster.runFor(5);
  const fresh = send(joiner!, "new", 100);
  cluster.runFor(6_000);
  for (const node of [a!, b!]) {
    deepEqual(heard(node).slice(-612), [...alone.slice(-512), ...fresh]);
    equal(heard(node).length, 612);
  }
});

Deno.test("event log: a member whose snapshot is from another cluster gets at most 512 old events", () => {
  const cluster = create(4, 2, withDisks().files);
  const [a, , old, mover] = cluster.nodes;
  form(cluster, [old!, mover!]);
  for (const node of [old!, mover!]) node.shutdown();
  send(a!, "e", 900);
  cluster.runFor(2_000);
  mover!.start();
  mover!.life.serf.join([a!.address], true, () => {});
  cluster.runFor(6_000);
  ok(heard(mover!).length <= 512, `${heard(mover!).length}`);
  equal(mover!.life.serf.events.missed.size, 0);
});

Deno.test("event log: two members that restart without snapshots and meet each other first get at most 512 old events", () => {
  const cluster = create(4);
  const [a, , c, d] = cluster.nodes;
  send(a!, "e", 900);
  cluster.runFor(2_000);
  cluster.partition([[0, 1], [2, 3]]);
  for (const node of [c!, d!]) node.crash();
  form(cluster, [c!, d!]);
  cluster.world.faults.heal();
  cluster.runFor(40_000);
  for (const node of [c!, d!]) {
    deepEqual([heard(node).length <= 512, node.life.serf.events.missed.size], [true, 0]);
  }
});

Deno.test("event log: a member that is paused while it lacks events fetches them, and reports none as missed", () => {
  const cluster = create(3);
  const [a, , c] = cluster.nodes;
  const sent = send(a!, "e", 2_000);
  ok(cluster.runUntil(() => c!.life.serf.events.sizes.lacking > 0, 1_000, 0));
  c!.process.blockFor(8_000);
  cluster.runFor(20_000);
  deepEqual([heard(c!), c!.life.serf.events.missed.size], [sent, 0]);
});

Deno.test("event log: a new member gets no earlier events, even if its first contact is alone and has just started", () => {
  const cluster = create(4, 2);
  const [a, b, lone, joiner] = cluster.nodes;
  send(a!, "old", 20);
  cluster.runFor(60_000);
  for (const node of [lone!, joiner!]) node.start();
  joiner!.life.serf.join([lone!.address, b!.address], true, () => {});
  cluster.runFor(100);
  const fresh = send(a!, "new", 5);
  cluster.runFor(70_000);
  deepEqual(heard(joiner!), fresh);
});

Deno.test("event log: a replay includes an event with a low Lamport time that only a later member received", () => {
  const cluster = create(4, 1);
  const [first, holder, sender, replaying] = cluster.nodes;
  send(first!, "old", 5);
  holder!.start();
  holder!.life.serf.join([first!.address], true, () => {});
  cluster.runFor(3_000);
  first!.crash();
  sender!.start();
  send(sender!, "low");
  cluster.join(sender!, holder!);
  cluster.runFor(6_000);
  sender!.crash();
  replaying!.start();
  replaying!.life.serf.join([holder!.address], false, () => {});
  cluster.runFor(6_000);
  deepEqual([heard(holder!), heard(replaying!)], [["low0"], ["low0"]]);
});

Deno.test("event log: a member that knew only standard members skips nothing when it joins again after a partition", () => {
  const isStandard = ({ name }: Node) => name === "n0";
  const cluster = create(4, 2, (node) => isStandard(node) ? { memberlist: { delegateProtocol: 2 } } : {});
  const [standard, member, b, c] = cluster.nodes;
  cluster.partition([[0, 2, 3], [1]]);
  cluster.runFor(60_000);
  for (const node of [b!, c!]) {
    node.start();
    cluster.join(node, standard!);
  }
  cluster.runFor(3_000);
  cluster.join(c!, b!);
  cluster.runFor(3_000);
  const sent = send(b!, "e", 5);
  cluster.runFor(30_000);
  cluster.world.faults.heal();
  member!.life.serf.join([b!.address], true, () => {});
  cluster.runFor(10_000);
  deepEqual(heard(member!), sent);
});

Deno.test("event log: a member that learns its cluster's ID late still gets an event from a standard agent", () => {
  const cluster = create(3, 1, ({ name }) => name === "n2" ? { memberlist: { delegateProtocol: 2 } } : {});
  const [first, member, standard] = cluster.nodes;
  for (const node of [member!, standard!]) {
    node.start();
    node.life.serf.join([first!.address], true, () => {});
  }
  cluster.runFor(3_000);
  cluster.partition([[0, 2], [1]]);
  const sent = send(standard!, "e");
  cluster.runFor(2_000);
  const writer = new MsgpackWriter();
  const time = first!.life.userEvents[0]!.lTime;
  encodeLogMessage(writer, { ...createLogMessage(), from: "n0", to: "n1", cluster: 1, members: 3, time });
  (member!.life.serf.events as EventLog).onMessage(writer.view(), false);
  cluster.world.faults.heal();
  cluster.runFor(90_000);
  deepEqual([member!.life.serf.events.cluster, heard(member!)], [1, sent]);
});
