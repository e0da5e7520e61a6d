/**
 * Compares gossip with early rounds and gossip with ticks only. An early round sends a message before the next tick.
 */
import { equal, ok } from "../support/assert.ts";
import { GossipCluster, type GossipOutcome } from "../lab/paper/gossip_cluster.ts";

/** The time until this share of all deliveries was made. */
function within({ timesMs, pairs }: GossipOutcome, ratio: number): number {
  return timesMs[Math.ceil(pairs * ratio) - 1] ?? Infinity;
}

/** Sends 60 messages, one every 5 s. */
function oneByOne(eagerGossip: boolean, lossRatio: number, size = 30): GossipOutcome {
  const cluster = new GossipCluster({ seed: 1, size, options: { eagerGossip } });
  cluster.lossRatio = lossRatio;
  for (let i = 0; i < 60; i++) {
    cluster.broadcast();
    cluster.runFor(5000);
  }
  return cluster.settle();
}

/** Sends 100 messages from one node at once. */
function burst(eagerGossip: boolean): GossipOutcome {
  const cluster = new GossipCluster({ seed: 2, size: 30, options: { eagerGossip } });
  cluster.broadcast(100);
  return cluster.settle();
}

Deno.test("Gossip: early rounds are much faster than ticks, and send no more packets and bytes", () => {
  const eager = oneByOne(true, 0);
  const ticked = oneByOne(false, 0);
  equal(eager.pairs, 60 * 29);
  ok(within(ticked, 0.5) > 100, `${within(ticked, 0.5)} ms`);
  ok(within(eager, 0.5) < 5, `${within(eager, 0.5)} ms`);
  ok(within(eager, 0.99) < within(ticked, 0.99) / 2, `${within(eager, 0.99)} ms`);
  // Each node sends each message ten times.
  ok(Math.abs(eager.packetsPerNode - 60 * 10) < 3, `${eager.packetsPerNode}`);
  equal(eager.messagesPerNode, eager.packetsPerNode, "each message has its own packet");
  ok(eager.bytesPerNode < ticked.bytesPerNode * 1.01, `${eager.bytesPerNode}`);
});

Deno.test("Gossip: when half of all packets are lost, early rounds miss about as many deliveries as ticks", () => {
  const eager = oneByOne(true, 0.5);
  const ticked = oneByOne(false, 0.5);
  const missed = ({ pairs, timesMs }: GossipOutcome) => (pairs - timesMs.length) / pairs;
  ok(missed(ticked) > 0.005, `${missed(ticked)}`);
  // In both cases, all packets with the first copies of a message can be lost.
  ok(missed(eager) < missed(ticked) + 0.03, `${missed(eager)} against ${missed(ticked)}`);
});

Deno.test("Gossip: messages that start while nine of ten packets are lost for 150 ms reach nearly all members", () => {
  const cluster = new GossipCluster({ seed: 3, size: 30, options: {} });
  for (let i = 0; i < 60; i++) {
    cluster.lossRatio = 0.9;
    cluster.broadcast();
    cluster.runFor(150);
    cluster.lossRatio = 0;
    cluster.runFor(5000);
  }
  const { pairs, timesMs } = cluster.settle();
  ok(timesMs.length > pairs * 0.98, `${timesMs.length} of ${pairs}`);
});

Deno.test("Gossip: a burst of a hundred messages needs about as many packets with early rounds as with ticks", () => {
  const eager = burst(true);
  const ticked = burst(false);
  ok(eager.packetsPerNode < ticked.packetsPerNode * 1.05, `${eager.packetsPerNode}`);
  ok(eager.bytesPerNode < ticked.bytesPerNode * 1.05, `${eager.bytesPerNode}`);
  ok(within(eager, 0.99) < within(ticked, 0.99), `${within(eager, 0.99)} ms`);
});

Deno.test("Gossip: at a steady rate, early rounds send as many messages as ticks, in more packets", () => {
  const run = (eagerGossip: boolean): GossipOutcome => {
    const cluster = new GossipCluster({ seed: 4, size: 30, options: { eagerGossip } });
    for (let i = 0; i < 150; i++) {
      cluster.broadcast();
      cluster.runFor(20 + i * 7919 % 400);
    }
    return cluster.settle();
  };
  const eager = run(true);
  const ticked = run(false);
  // A node that misses a message does not pass it on.
  ok(Math.abs(eager.messagesPerNode / ticked.messagesPerNode - 1) < 0.005, `${eager.messagesPerNode}`);
  // Messages that leave at once share fewer packets, and each packet has a header.
  ok(eager.bytesPerNode < ticked.bytesPerNode * 1.5, `${eager.bytesPerNode} to ${ticked.bytesPerNode}`);
});
