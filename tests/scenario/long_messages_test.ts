/** User events and queries that are too long for a packet. protocol.md C.12. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { transmitLimit } from "../../lib/memberlist/formulas.ts";
import { Keyring } from "../../lib/memberlist/network/keyring.ts";
import { QUERY_DEFAULTS } from "../../lib/serf/queries/query_sender.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";

const LIMITS = { userEventBytesMax: 9_216, queryBytesMax: 60 * 1024 };
const names = (node: SimNode<SerfLife>) => node.life.userEvents.map(({ name }) => name);

/** Creates a cluster in which users may send long messages. */
function formed(seed: number, size: number, more: SerfLifeOptions = {}): SerfCluster {
  const chosen = { options: LIMITS, ...more };
  const cluster = new SerfCluster({ seed, size, checked: size <= 10, traced: false }, () => chosen);
  cluster.formAtOnce();
  cluster.runFor(5_000);
  return cluster;
}

/** Bytes that compression does not shorten. */
const payload = (bytes: number) => Uint8Array.from({ length: bytes }, (_, i) => (i * i * 2654435761) >>> 13);

/** Sends an event from node 0. @returns the milliseconds until all running nodes have it, or `limitMs`. */
function spread(cluster: SerfCluster, name: string, bytes: number, limitMs = 10_000): number {
  const startMs = cluster.world.clock.nowMs();
  cluster.node(0).life.serf.userEvent(name, payload(bytes), false);
  cluster.runUntil(() => cluster.running.every((node) => names(node).includes(name)), limitMs, 1);
  return cluster.world.clock.nowMs() - startMs;
}

/** Checks that each node has delivered the event once, also after a minute. */
function expectOnce(cluster: SerfCluster, name: string): void {
  cluster.runFor(60_000);
  for (const node of cluster.running) {
    equal(names(node).filter((heard) => heard === name).length, 1, node.name);
  }
}

for (const size of [2, 10, 100]) {
  Deno.test(`long event: 9000 bytes reach each of ${size} members once, in at most three times as long as a short event`, () => {
    const cluster = formed(1, size);
    const shortMs = spread(cluster, "short", 100);
    const longMs = spread(cluster, "long", 9_000);
    ok(longMs <= 3 * shortMs, `${longMs} ms instead of ${shortMs}`);
    expectOnce(cluster, "long");
  });
}

Deno.test("long event: events around the size of a packet arrive at once, plain and encrypted", () => {
  for (const keyring of [undefined, new Keyring([new Uint8Array(16)])]) {
    const cluster = formed(2, 4, { keyring });
    for (let bytes = 1_300; bytes <= 1_400; bytes++) {
      const tookMs = spread(cluster, `${bytes}`, bytes);
      ok(tookMs < 250, `${bytes} bytes took ${tookMs} ms`);
    }
  }
});

Deno.test("long event: with a quarter of all packets lost, all of 100 members have the event within 1.5 s", () => {
  for (let seed = 1; seed <= 2; seed++) {
    const cluster = formed(seed, 100);
    cluster.world.network.faults.setEverywhere({ lossRatio: 0.25 });
    const tookMs = spread(cluster, "long", 9_000);
    ok(tookMs <= 1_500, `seed ${seed}: ${tookMs} ms`);
  }
});

Deno.test("long event: members that the sender cannot reach get the event from others", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = formed(seed, 10);
    for (const index of [3, 4]) cluster.world.faults.cut(cluster.node(0).host, cluster.node(index).host);
    const tookMs = spread(cluster, "long", 9_000);
    ok(tookMs <= 300, `seed ${seed}: ${tookMs} ms`);
  }
});

Deno.test("long event: the event reaches all members if the sender exits after 2 ms", () => {
  const cluster = formed(3, 100);
  cluster.node(0).life.serf.userEvent("long", payload(9_000), false);
  cluster.runFor(2);
  const early = cluster.nodes.filter((node) => names(node).length > 0).length;
  cluster.node(0).crash();
  cluster.runFor(500);
  ok(early < 90, `${early} had it before`);
  for (const node of cluster.running) deepEqual(names(node), ["long"], node.name);
});

Deno.test("long event: 20 events in quick succession arrive in this order, even when a third of the members hangs", () => {
  const cluster = formed(4, 30);
  const sent = Array.from({ length: 20 }, (_, i) => `${i}`);
  cluster.partition([[0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19], [
    20,
    21,
    22,
    23,
    24,
    25,
    26,
    27,
    28,
    29,
  ]]);
  for (const name of sent) cluster.node(0).life.serf.userEvent(name, payload(9_000), false);
  cluster.runFor(1_000);
  for (const node of cluster.nodes.slice(0, 20)) deepEqual(names(node), sent, node.name);
});

Deno.test("long event: the transmit limit bounds the number of copies that the cluster sends", () => {
  const size = 50;
  const cluster = formed(5, size);
  const { counters } = cluster.world.network;
  const before = counters.exchangeBytesSent;
  spread(cluster, "long", 9_000);
  cluster.runFor(1_000);
  const copies = (counters.exchangeBytesSent - before) / 9_000;
  const limit = transmitLimit(4, size);
  ok(copies <= 1.5 * size * (limit + 1), `${copies} copies`);
});

Deno.test("long query: a query of 50 000 bytes gets a response from each member, with filters and relays too", () => {
  const bytes: number[] = [];
  const cluster = formed(6, 10, {
    onQuery: (query) => {
      bytes.push(query.payload!.length);
      query.respond(Uint8Array.of(1));
    },
  });
  for (const [filterNodes, expected] of [[[], 10], [["n3", "n5"], 2]] as const) {
    const from: string[] = [];
    const startMs = cluster.world.clock.nowMs();
    let tookMs = -1;
    const params = { ...QUERY_DEFAULTS, filterNodes, relayFactor: 2, requestAck: true };
    cluster.node(0).life.serf.query("load", payload(50_000), params, {
      onAck: () => {},
      onResponse: (name) => from.push(name),
      onDone: () => tookMs = cluster.world.clock.nowMs() - startMs,
    });
    cluster.runFor(1_000);
    equal(new Set(from).size, expected);
    ok(tookMs >= 0 && tookMs < 300, `${tookMs} ms`);
  }
  ok(bytes.every((length) => length === 50_000));
});
