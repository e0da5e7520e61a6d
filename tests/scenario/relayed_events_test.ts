/** Events reach a large cluster through relays. See protocol.md D.14. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { createLogMessage, encodeLogMessage, FORWARDED } from "../../lib/serf/event_log/log_messages.ts";
import { decodeUserEvent, encodeUserEvent } from "../../lib/serf/events/event_messages.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { SerfLife } from "../../lib/sim/serf_life.ts";
import { SimNode } from "../../lib/sim/sim_node.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { netSpread, spread } from "../lab/events/spread.ts";
import { seeds, sized } from "../support/size.ts";
import { batchedEvent, eventLogFixture } from "../support/fakes/serf_parts.ts";
import { NodeStatus } from "../../lib/memberlist/state/node_state.ts";

const PLAN = { size: sized(49, 100), condition: "healthy", events: 5, gapMs: 1_000, senders: Infinity };

function create(size = 40, choose = (_node) => ({})) {
  const cluster = new SerfCluster({ seed: 1, size, checked: false, traced: false }, choose);
  cluster.formAtOnce();
  cluster.runFor(3_000);
  return cluster;
}

/** Sends an event from n0, and checks that all members get it in time. @returns the route. */
function routeOf(cluster: SerfCluster, bytes = 10, limitMs = 3_000): string {
  const { serf, userEvents } = cluster.node(0).life;
  const before = { ...serf.events.sentByRoute };
  const name = `e${userEvents.length}`;
  serf.userEvent(name, new Uint8Array(bytes), false);
  cluster.runFor(limitMs);
  equal(cluster.countEvents("user", name), cluster.running.length);
  return Object.keys(before).find((route) => serf.events.sentByRoute[route] > before[route]);
}

Deno.test("relayed events: in a healthy cluster, 99 % arrive within 5 ms, with little traffic", () => {
  const { delayMs, bytes } = netSpread({ ...PLAN, seed: 1 });
  ok(delayMs <= 5 && bytes <= 550, `${delayMs} ms, ${bytes} bytes`);
});

for (
  const [condition, limitMs] of [["5 % loss", 300], ["5 % crashed", 300], ["hubs", 300], [
    "sudden 25 % loss",
    500,
  ]]
) {
  Deno.test(`relayed events: with ${condition}, 99 % arrive within ${limitMs} ms`, () => {
    for (const seed of seeds(1, 3)) {
      const { delayMs } = spread({ ...PLAN, seed, condition });
      ok(delayMs <= limitMs, `seed ${seed}: ${delayMs} ms`);
    }
  });
}

Deno.test("relayed events: 200 a second need almost no connections", () => {
  for (const senders of [1, Infinity]) {
    const { connections } = netSpread({ ...PLAN, seed: 1, size: 33, events: 200, gapMs: 5, senders });
    ok(connections <= 0.01, `${connections}`);
  }
});

Deno.test("relayed events: the route depends on the cluster's size and recent packet loss", () => {
  const cluster = create(33);
  equal(routeOf(cluster), "relayed");
  cluster.world.faults.cut(cluster.node(0).host, ANY_HOST, CutKind.datagrams);
  cluster.runFor(2_500);
  cluster.world.faults.heal();
  equal(routeOf(cluster), "gossiped");
  cluster.runFor(30_000);
  equal(routeOf(cluster), "relayed");
  cluster.node(32).crash();
  cluster.runFor(15_000);
  equal(routeOf(cluster), "direct");
});

const WITHOUT_RELAYS = {
  "no event log": { memberlist: { delegateProtocol: 2 } },
  "512 bytes of tags": { options: { tags: new Map([["a", "x".repeat(505)]]) } },
};
for (const [what, options] of Object.entries(WITHOUT_RELAYS)) {
  Deno.test(`relayed events: one member with ${what} makes the cluster gossip`, () => {
    equal(routeOf(create(34, ({ name }) => name === "n7" ? options : {})), "gossiped");
  });
}

Deno.test("relayed events: no datagram exceeds the packet size, with any event size and long names", () => {
  const cluster = create(33, () => ({ options: { userEventBytesMax: 9_000 } }));
  const { world } = cluster;
  const named = new SimNode(
    world,
    "\u00e9".repeat(60),
    world.address(99),
    (node, ports) => new SerfLife(node, ports, {}),
  );
  named.start();
  cluster.join(named, cluster.node(0));
  cluster.runFor(3_000);
  let longest = 0;
  for (const { memberlist } of [...cluster.nodes, named]) {
    const onPacket = memberlist.onPacket.bind(memberlist);
    memberlist.onPacket = (from, bytes) => (longest = Math.max(longest, bytes.length), onPacket(from, bytes));
  }
  const routes = [900, 950, 1_100, 1_180, 1_250, 8_000].map((bytes) => routeOf(cluster, bytes));
  deepEqual(routes, ["relayed", "relayed", "gossiped", "gossiped", "gossiped", "gossiped"]);
  for (let i = 0; i < 12; i++) cluster.node(0).life.serf.userEvent("batch", new Uint8Array(333), false);
  cluster.runFor(5);
  equal(named.life.userEvents.length, 18);
  ok(longest > 1_100 && longest <= 1_400, `${longest} bytes`);
});

Deno.test("relayed events: most of a large burst is announced, and all of it arrives in order", () => {
  const cluster = create(33);
  const { serf } = cluster.node(0).life;
  const names = Array.from({ length: 600 }, (_, i) => `b${i}`);
  for (const name of names) serf.userEvent(name, new Uint8Array(100), false);
  cluster.runFor(3_000);
  ok(serf.events.sentByRoute.announced > 400);
  for (const { life } of cluster.nodes) deepEqual(life.userEvents.map(({ name }) => name), names);
  equal(routeOf(cluster, 10, 5), "relayed");
});

for (const end of ["crash", "shutdown"]) {
  Deno.test(`relayed events: an acknowledged event survives the sender's ${end}`, () => {
    const cluster = create();
    let isAcknowledged = false;
    cluster.node(0).life.serf.userEvent("last", null, false, () => isAcknowledged = true);
    if (end === "crash") cluster.runUntil(() => isAcknowledged, 100, 0);
    cluster.node(0)[end]();
    cluster.runFor(5);
    deepEqual([isAcknowledged, cluster.countEvents("user", "last")], [true, 40]);
  });
}

/** Hands n1 a forged datagram. @returns the number of packets that n1 tries to send immediately. */
function forge(cluster: SerfCluster, number: number, groups: number, bytes = 1): number {
  const [event, datagram] = [new MsgpackWriter(), new MsgpackWriter()];
  const id = { log: 7, number, stamp: 0 };
  encodeUserEvent(event, { lTime: 9n, name: "forged", payload: new Uint8Array(bytes), coalesce: false, id });
  const events = [{ ageMs: 0, message: event.view() }];
  encodeLogMessage(datagram, { ...createLogMessage(), from: "stranger", to: "n1", events, groups });
  const { counters } = cluster.node(1).memberlist;
  const before = counters.packetsSent + counters.sendsRefused;
  cluster.node(1).life.serf.events.onMessage(datagram.view(), false);
  return counters.packetsSent + counters.sendsRefused - before;
}

Deno.test("relayed events: a relay forwards a datagram once, and refuses implausible ones", () => {
  const cluster = create();
  const group = forge(cluster, 1, 7);
  ok(group > 0 && group < 14, `${group}`);
  deepEqual([forge(cluster, 1, 7), forge(cluster, 1, 6), forge(cluster, 2, 7), forge(cluster, 1, 7)], [
    0,
    0,
    group,
    0,
  ]);
  deepEqual([1, 2, 2 ** 40].map((groups, i) => forge(cluster, 3 + i, groups)), [0, 0, 0]);
  equal(forge(cluster, 6, 7, 5_000), 0);
  const flood = Array.from({ length: 1_000 }, (_, i) => forge(cluster, 7 + i, 7));
  equal(flood.filter((packets) => packets > 0).length, 98);
});

Deno.test("relayed events: a stream of events is also gossiped when heavy loss begins", () => {
  const { delayMs } = spread({
    ...PLAN,
    seed: 1,
    condition: "sudden 25 % loss",
    events: 20,
    gapMs: 50,
    senders: 1,
  });
  ok(delayMs <= 500, `${delayMs} ms`);
});

Deno.test("relayed events: a newcomer gets an event before the relays have heard of it", () => {
  const cluster = new SerfCluster({ seed: 1, size: 106, checked: false, traced: false });
  cluster.formAtOnce(cluster.nodes.slice(0, 100));
  for (const node of cluster.nodes.slice(100)) {
    cluster.runFor(300);
    node.start();
    cluster.join(node, cluster.node(0));
    cluster.runFor(10);
    cluster.node(0).life.serf.userEvent(node.name, null, false);
    cluster.runFor(5);
    equal(node.countEvents("user", node.name), 1, node.name);
  }
});

const PEERS = Array.from({ length: 48 }, (_, i) => `n${i}`);

Deno.test("relayed events: the sender avoids relays during every overload, and returns to them afterwards", () => {
  const f = eventLogFixture(PEERS);
  const isRelayed = () => {
    const before = f.eventLog.sentByRoute.relayed;
    f.eventLog.sender.send("e", null, false);
    return f.eventLog.sentByRoute.relayed > before;
  };
  for (let round = 0; round < 2; round++) {
    equal(isRelayed(), true);
    for (let i = 1; i <= 60; i++) {
      f.receive({ groups: FORWARDED, events: [batchedEvent("n0", 60 * round + i, 1_000)] });
    }
    equal(isRelayed(), false);
    f.clock.runFor(5_000);
  }
});

Deno.test("relayed events: a relay limits its forwarding during every flood, and counts what it refuses", () => {
  const f = eventLogFixture(PEERS);
  for (const round of [0, 1]) {
    for (let i = 1; i <= 120; i++) f.receive({ groups: 7, events: [batchedEvent("n0", 120 * round + i)] });
    const forwarded = f.datagramsAfter(5_000).filter(({ groups }) => groups === FORWARDED);
    equal(forwarded.filter(({ to }) => to === forwarded[0].to).length, 100);
    equal(f.metrics.valuesOf("serf.user_events.relays_refused").length, 20 * (round + 1));
  }
});

for (const bytes of [10, 900]) {
  Deno.test(`relayed events: each event of ${bytes} bytes goes to two relays per group, and the second copy is marked`, () => {
    const f = eventLogFixture(PEERS, { userEventBytesMax: 1_000 });
    const datagrams = [["first", 50], ["second", 1_000]].flatMap(([name, ms]) => {
      f.eventLog.sender.send(name, new Uint8Array(bytes), false);
      return f.datagramsAfter(ms);
    });
    const copies = datagrams.flatMap(({ to, isRepeat, events }) =>
      events.map(({ message }, i) => ({
        to,
        isRepeat: isRepeat && i === 0,
        name: decodeUserEvent(message, 1, message.length).name,
      }))
    );
    const { groups } = datagrams[0];
    for (const name of ["first", "second"]) {
      const own = copies.filter((copy) => copy.name === name);
      equal(new Set(own.map(({ to }) => to)).size, 2 * groups);
      deepEqual(own.map(({ isRepeat }) => isRepeat), [
        ...Array(groups).fill(false),
        ...Array(groups).fill(true),
      ]);
    }
  });
}

Deno.test("relayed events: members take turns as relays, except for suspected ones", () => {
  const f = eventLogFixture(PEERS);
  for (const name of PEERS.slice(0, 5)) f.memberlist.liveNode(name).status = NodeStatus.suspect;
  for (let i = 0; i < 60; i++) {
    f.eventLog.sender.send("e", null, false);
    f.clock.runFor(1_000);
  }
  deepEqual(new Set(f.datagramsAfter(0).map(({ to }) => to)), new Set(PEERS.slice(5)));
});

Deno.test("relayed events: a relay also gossips an event if it refuses the datagram or cannot reach its group", () => {
  for (const [groups, isUnreached, gossiped] of [[7, false, 0], [7, true, 1], [2, false, 1]]) {
    const f = eventLogFixture(PEERS);
    f.memberlist.unreached.has = () => isUnreached;
    f.receive({ groups, events: [batchedEvent("n0", 1)] });
    equal(f.broadcasts.depth("event"), gossiped);
  }
});

Deno.test("relayed events: events that bypassed the relays are all announced, even if that takes several datagrams", () => {
  const f = eventLogFixture(PEERS);
  for (const name of PEERS) f.receiveEvents(name, 1);
  equal(
    new Set(f.datagramsAfter(1_000).flatMap(({ heads }) => heads.map(({ log }) => log))).size,
    PEERS.length,
  );
});
