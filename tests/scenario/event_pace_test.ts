/** How fast user events reach ten simulated members, and with how many messages, at different rates of events. */
import { equal, ok } from "../support/assert.ts";
import { GossipCluster } from "../lab/paper/gossip_cluster.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";

const SIZE = 10;
/** `4 * ceil(log10(10 + 1))`: the maximum number of times that a member sends the same message. */
const TRANSMIT_LIMIT = 8;

/** Sends `count` events, `gapMs` apart, from random members of a cluster without probes and push/pulls. */
function gossip(gapMs: number, count: number) {
  const cluster = new GossipCluster({ seed: 5, size: SIZE, options: {} });
  for (let i = 0; i < count; i++) {
    cluster.broadcast();
    cluster.runFor(gapMs);
  }
  const { timesMs, pairs, packetsPerNode, messagesPerNode } = cluster.settle();
  const within = (ms: number) => timesMs.filter((time) => time <= ms).length / pairs;
  return { within, packets: packetsPerNode / count, messages: messagesPerNode / count };
}

Deno.test("events: with up to 20 events per second, 95 % of all deliveries take at most 5 ms, and each message stays within its transmit limit", () => {
  for (const gapMs of [4_000, 1_000, 300, 50]) {
    const { within, messages } = gossip(gapMs, 100);
    ok(within(5) >= 0.95, `${gapMs} ms apart: ${within(5)} within 5 ms`);
    equal(within(500), 1, `${gapMs} ms apart`);
    ok(messages <= TRANSMIT_LIMIT, `${gapMs} ms apart: ${messages} messages per member`);
  }
});

Deno.test("events: with 200 events per second, each event needs fewer packets, and 97 % of all deliveries take at most a second", () => {
  const steady = gossip(50, 100);
  const storm = gossip(5, 2_000);
  ok(
    storm.packets < steady.packets / 10,
    `${storm.packets} packets per event, ${steady.packets} at 20 a second`,
  );
  ok(storm.messages <= TRANSMIT_LIMIT, `${storm.messages}`);
  ok(storm.within(1_000) >= 0.97, `${storm.within(1_000)}`);
});

Deno.test("events: all events reach all members if a quarter of all packets is lost", () => {
  const cluster = new SerfCluster({ seed: 5, size: SIZE });
  cluster.form();
  cluster.runFor(3_000);
  cluster.world.network.faults.setEverywhere({ lossRatio: 0.25 });
  const sent = Array.from({ length: 100 }, (_, i) => `${i}`);
  sent.forEach((name, i) => {
    cluster.node(i % SIZE).life.serf.userEvent(name, null, false);
    cluster.runFor(100);
  });
  cluster.runFor(90_000);
  for (const node of cluster.nodes) {
    const heard = node.life.userEvents.map(({ name }) => name);
    equal(heard.length, sent.length, node.name);
    equal(new Set(heard).size, sent.length, node.name);
  }
});
