/** What events cost in a small cluster of extended members, and what faults do to them. See protocol.md D.14. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { encodeUserEvent } from "../../lib/serf/events/event_messages.ts";
import type { EventLog } from "../../lib/serf/event_log/event_log.ts";
import { createLogMessage, encodeLogMessage } from "../../lib/serf/event_log/log_messages.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { seeds } from "../support/size.ts";
import { batchedEvent, eventLogFixture, logIdOf } from "../support/fakes/serf_parts.ts";

const SIZE = 10;

/** Creates a checked cluster. The last `absent` nodes run alone. */
function create(absent = 0) {
  const cluster = new SerfCluster({ seed: 5, size: SIZE, traced: false });
  for (const node of cluster.nodes) node.start();
  for (const node of cluster.nodes.slice(1, SIZE - absent)) cluster.join(node, cluster.nodes[0]!);
  cluster.runFor(10_000);
  return cluster;
}

function send(cluster: SerfCluster, count: number, sender = 0, gapMs = 50): string[] {
  return Array.from({ length: count }, (_, i) => {
    const payload = Uint8Array.from({ length: 100 }, (_, at) => Math.imul(i + 1, at * at + 77) >> 5);
    cluster.nodes[sender]!.life.serf.userEvent(`e${i}`, payload, false);
    cluster.runFor(gapMs);
    return `e${i}`;
  });
}

const heard = (cluster: SerfCluster) =>
  cluster.running.map(({ life }) => life.userEvents.map(({ name }) => name));

/** What the whole cluster sends in the time after `act`. */
function traffic(cluster: SerfCluster, lengthMs: number, act = () => {}) {
  const { clock, network: { counters } } = cluster.world;
  const before = { ...counters };
  const endMs = clock.nowMs() + lengthMs;
  act();
  cluster.runFor(endMs - clock.nowMs());
  return {
    packets: counters.packetsSent - before.packetsSent,
    streamBytes: counters.exchangeBytesSent - before.exchangeBytesSent,
  };
}

Deno.test("direct events: each member is sent an event once", () => {
  const atRest = traffic(create(), 6_000).packets;
  const cluster = create();
  const { packets } = traffic(cluster, 6_000, () => void send(cluster, 100));
  // One more round repeats the head after the last event.
  ok(Math.abs(packets - atRest - 101 * (SIZE - 1)) <= SIZE, `${packets} packets, ${atRest} at rest`);
  ok(heard(cluster).every((names) => names.length === 100));
});

Deno.test("direct events: a member gets all events even if packets from the sender cannot reach it", () => {
  const cluster = create();
  const [sender, cutOff] = cluster.nodes;
  cluster.world.faults.cut(sender!.host, cutOff!.host);
  const sent = send(cluster, 20);
  cluster.runFor(20_000);
  deepEqual(heard(cluster), cluster.nodes.map(() => sent));
});

Deno.test("direct events: a member that the sender does not list yet gets its events", () => {
  const cluster = create(1);
  const [sender, contact] = cluster.nodes;
  const joiner = cluster.nodes.at(-1)!;
  const others = cluster.nodes.map((_, index) => index).slice(1);
  cluster.partition([[0], others]);
  cluster.join(joiner, contact!);
  cluster.runFor(1_500);
  cluster.world.faults.heal();
  equal(sender!.life.serf.member(joiner.name), undefined);
  const sent = send(cluster, 1);
  cluster.runFor(20_000);
  deepEqual(heard(cluster), cluster.nodes.map(() => sent));
});

Deno.test("direct events: a forged datagram causes no more datagrams than a real event", () => {
  const real = create();
  const cluster = create();
  const victim = cluster.nodes[1]!;
  const event = new MsgpackWriter();
  const datagram = new MsgpackWriter();
  const id = { log: 7, number: 1, stamp: 0 };
  encodeUserEvent(event, { lTime: 9n, name: "forged", payload: null, coalesce: false, id });
  const events = [{ ageMs: 0, message: event.view() }];
  encodeLogMessage(datagram, { ...createLogMessage(), from: "n0", to: victim.name, events });
  const forged = traffic(cluster, 10_000, () => {
    (victim.life.serf.events as EventLog).onMessage(datagram.view(), false);
  });
  const { packets } = traffic(real, 10_000, () => void send(real, 1));
  ok(forged.packets <= packets, `${forged.packets} packets, ${packets} with a real event`);
  deepEqual(heard(cluster), cluster.nodes.map(() => ["forged"]));
});

Deno.test("direct events: periodic push/pulls omit logged events, but a join with replay delivers them", () => {
  const atRest = traffic(create(1), 300_000).streamBytes;
  const cluster = create(1);
  const joiner = cluster.nodes.at(-1)!;
  const sent = send(cluster, 100);
  cluster.runFor(5_000);
  const { streamBytes } = traffic(cluster, 300_000);
  ok(streamBytes < 1.1 * atRest, `${streamBytes} bytes, ${atRest} without events`);
  joiner.life.serf.join([cluster.nodes[0]!.address], false, () => {});
  cluster.runFor(3_000);
  deepEqual(heard(cluster).at(-1), sent);
});

for (const aheadBy of [0n, 10n ** 9n]) {
  Deno.test(`direct events: a member gets the events that it missed when the announced Lamport time is ${aheadBy} ahead`, () => {
    const cluster = create();
    const [sender, member] = cluster.nodes;
    const { host } = member!;
    const { faults } = cluster.world;
    faults.cut(ANY_HOST, host);
    const sent = send(cluster, 3);
    const { id, lTime } = sender!.life.userEvents.at(-1)!;
    const notice = new MsgpackWriter();
    const heads = [{ log: id!.log, number: 3, mergePoint: 3, start: 0, ageMs: 0, lTime: lTime + aheadBy }];
    encodeLogMessage(notice, { ...createLogMessage(), from: "n2", to: member!.name, heads });
    (member!.life.serf.events as EventLog).onMessage(notice.view(), false);
    faults.heal();
    cluster.runFor(65_000);
    deepEqual(heard(cluster)[1], sent);
  });
}

Deno.test("direct events: after a merge, members get the other side's last events before new ones displace them", () => {
  for (const seed of seeds(3, 15)) {
    const cluster = new SerfCluster({ seed, size: SIZE, traced: false });
    const { nodes } = cluster;
    cluster.startAll();
    for (const [first, ...others] of [nodes.slice(0, 5), nodes.slice(5)]) {
      for (const node of others) cluster.join(node, first!);
      cluster.runFor(30_000);
      first!.life.serf.userEvent(first!.name, null, false);
    }
    cluster.runFor(20_000);
    nodes[6]!.life.serf.join([nodes[1]!.address], false, () => {});
    // The new events come from the sender of an earlier one, or from another member on either side.
    send(cluster, 600, [0, 7, 2][seed % 3], 20);
    const earlier = heard(cluster).map((names) => names.filter((name) => !name.startsWith("e")).sort());
    deepEqual(earlier, nodes.map(() => [nodes[0]!.name, nodes[5]!.name]), `seed ${seed}`);
  }
});

/** The sorted times until the last member has each of 21 sendings. Two sites reach the last member, but not each other. */
function timesAcrossHub(
  seed: number,
  siteSize: number,
  act: (serf, name: string) => void,
  kind?: CutKind,
): number[] {
  const size = 2 * siteSize + 1;
  const cluster = new SerfCluster(
    { seed, size, traced: false },
    () => ({ memberlist: { profile: "wan" }, options: { userEventBytesMax: 9_000 } }),
  );
  const { clock, faults } = cluster.world;
  cluster.formAtOnce();
  faults.setEverywhere({ latencyMs: 40 });
  for (const here of cluster.nodes.slice(0, siteSize)) {
    for (const there of cluster.nodes.slice(siteSize, -1)) {
      faults.cut(here.host, there.host, kind);
      faults.cut(there.host, here.host, kind);
    }
  }
  cluster.runFor(60_000);
  return Array.from({ length: 21 }, (_, i) => {
    cluster.runFor(7_300);
    const startMs = clock.nowMs();
    act(cluster.node(i % (size - 1)).life.serf, `e${i}`);
    ok(cluster.runUntil(() => heard(cluster).every((names) => names.includes(`e${i}`)), 120_000));
    return clock.nowMs() - startMs;
  }).sort((a, b) => a - b);
}

const SENDINGS = {
  "an event": (serf, name) => serf.userEvent(name, null, false),
  "a long event": (serf, name) => serf.userEvent(name, new Uint8Array(5_000), false),
  "the last event of a burst": (serf, name) => {
    for (let i = 0; i < 100; i++) serf.userEvent(i < 99 ? "burst" : name, new Uint8Array(100), false);
  },
};

const SITES = [{ siteSize: 1 }, { siteSize: 1, kind: CutKind.datagrams }, { siteSize: 2 }, { siteSize: 4 }];

for (const [what, act] of Object.entries(SENDINGS)) {
  Deno.test(`direct events: ${what} crosses a hub between two sites within 1.5 s`, () => {
    for (const seed of seeds(1, 5)) {
      for (const { siteSize, kind } of SITES) {
        // A burst is announced to random members, so with larger sites, it can take a few rounds to pass the hub.
        if (siteSize > 1 && what.includes("burst")) continue;
        const times = timesAcrossHub(seed, siteSize, act, kind);
        ok(times[10]! < 1_500, `seed ${seed}, sites of ${siteSize}, cut ${kind}: ${times.map(Math.round)}`);
      }
    }
  });
}

Deno.test("direct events: the sender stops gossiping events once an unreachable member answers again or fails", () => {
  const ends = {
    heal: (cluster) => cluster.world.faults.heal(),
    crash: (cluster) => cluster.node(1).crash(),
  };
  for (const [what, end] of Object.entries(ends)) {
    const cluster = create();
    const { memberlist, life } = cluster.node(0);
    cluster.world.faults.cut(cluster.node(0).host, cluster.node(1).host);
    ok(cluster.runUntil(() => !memberlist.unreached.isEmpty, 30_000));
    end(cluster);
    cluster.runFor(30_000);
    life.serf.userEvent("deploy", null, false);
    equal(life.serf.sizes.eventQueue, 0, what);
  }
});

Deno.test("direct events: a single lost ping does not make a member gossip its events", () => {
  const cluster = create();
  const { memberlist, host } = cluster.node(0);
  cluster.world.faults.cut(host, cluster.node(1).host, CutKind.datagrams);
  ok(cluster.runUntil(() => cluster.world.network.counters.packetsCut > 0, 30_000, 0));
  cluster.world.faults.heal();
  cluster.runFor(600);
  equal(memberlist.unreached.isEmpty, true);
});

Deno.test("direct events: a burst of long events needs few connections, even if the sender cannot reach one member over UDP", () => {
  const cluster = new SerfCluster({ seed: 1, size: 10 }, () => ({ options: { userEventBytesMax: 9_000 } }));
  cluster.formAtOnce();
  const { memberlist, life, host } = cluster.node(0);
  cluster.world.faults.cut(host, cluster.node(1).host, CutKind.datagrams);
  ok(cluster.runUntil(() => !memberlist.unreached.isEmpty, 30_000));
  const { counters } = cluster.world.network;
  const before = counters.exchangesOpened;
  for (let i = 0; i < 100; i++) life.serf.userEvent(`e${i}`, new Uint8Array(5_000), false);
  ok(cluster.runUntil(() => heard(cluster).every(({ length }) => length === 100), 30_000));
  ok(counters.exchangesOpened - before < 300, `${counters.exchangesOpened - before} connections`);
});

Deno.test("direct events: a datagram has the latest event numbers of the two most recent other senders", () => {
  const f = eventLogFixture(["a", "b", "c"]);
  for (const [from, number] of [["a", 1], ["b", 1], ["c", 1], ["c", 2]]) f.receiveEvents(from, number);
  f.eventLog.sender.send("e", null, false);
  deepEqual(f.datagramsAfter(1)[0].heads.map(({ log, number }) => [log, number]), [[logIdOf("c"), 2], [
    logIdOf("b"),
    1,
  ]]);
});

Deno.test("direct events: a reminder follows the last event, unless another member has announced that event", () => {
  for (const [change, reminders] of [[{}, 0], [{ number: 1 }, 2], [{ log: logIdOf("b") }, 2]]) {
    const f = eventLogFixture(["a", "b"]);
    f.eventLog.sender.send("first", null, false);
    const { id, lTime } = f.eventLog.sender.send("last", null, false);
    f.datagramsAfter(1);
    f.receive({
      heads: [{ ...id, lTime, mergePoint: 0, start: 0, ageMs: 0, ...change }],
      events: [batchedEvent("a", 1)],
    });
    equal(f.datagramsAfter(1_000).length, reminders, JSON.stringify(change));
  }
});

Deno.test("direct events: a burst that exceeds a packet is announced to every member, and then once more", () => {
  const f = eventLogFixture([..."abcd"]);
  for (let i = 0; i < 10; i++) f.eventLog.sender.send("e", new Uint8Array(400), false);
  for (const ms of [1, f.options.memberlist.gossipIntervalMs]) {
    deepEqual(f.datagramsAfter(ms).map(({ to, heads }) => to + heads[0].number).sort(), [
      "a10",
      "b10",
      "c10",
      "d10",
    ]);
  }
});
