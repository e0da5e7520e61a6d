/** A tunnel drops the packets that would need fragments, and members send only packets that fit. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { ask } from "../support/simulated_queries.ts";
import { sized } from "../support/size.ts";

/** In a cluster of this size, events travel by gossip. */
const GOSSIPING = 33;

/** @param tunnelBytes the largest payload of a datagram that arrives. */
function behindTunnel(tunnelBytes: number, packetBytesMax: number, size = 6): SerfCluster {
  const cluster = new SerfCluster({ seed: 1, size }, () => ({
    memberlist: { packetBytesMax, compression: false, label: "cluster" },
    onQuery: (query) => query.respond(new Uint8Array(900).fill(120)),
  }));
  cluster.world.faults.setEverywhere({ datagramBytesMax: tunnelBytes });
  cluster.form();
  cluster.runFor(3_000);
  return cluster;
}

/** Sends events of many sizes, more and more of them at once. @returns how many of them each member has after 2 s. */
function burst(cluster: SerfCluster): number[] {
  for (let i = 0; i < 40; i++) {
    cluster.node(0).life.serf.userEvent("deploy", new Uint8Array(100 + i), false);
    if ([0, 3, 9, 16].includes(i)) cluster.runFor(100);
  }
  cluster.runFor(2_000);
  return cluster.nodes.map(({ life }) => life.userEvents.length);
}

Deno.test("packet size: a burst of events loses packets in a tunnel with an MTU of 1280", () => {
  const cluster = behindTunnel(1_252, 1_400, GOSSIPING);
  burst(cluster);
  ok(cluster.world.network.counters.packetsLost > 10);
});

Deno.test("packet size: no packet of events, queries or responses is larger than the configured size", () => {
  for (let bytes = 576; bytes <= 1_400; bytes += sized(309, 103)) {
    const size = bytes % 2 === 0 ? 6 : GOSSIPING;
    const cluster = behindTunnel(bytes, bytes, size);
    deepEqual(burst(cluster), Array(size).fill(40), `${bytes} bytes`);
    equal(
      Object.keys(ask(cluster, cluster.node(0), { timeoutMs: 2_000 }, "x".repeat(700)).answers).length,
      size,
    );
    equal(cluster.world.network.counters.packetsLost, 0, `${bytes} bytes`);
  }
});

Deno.test("packet size: tags that do not fit into a packet are sent in a larger one", () => {
  const cluster = behindTunnel(Infinity, 576);
  cluster.node(0).life.serf.setTags(new Map([["long", "x".repeat(500)]]), () => {});
  cluster.runFor(1_000);
  ok(cluster.membersConverged());
});
