/** A tunnel drops the packets that would need fragments, and members send only packets that fit. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { ask } from "../support/simulated_queries.ts";

/** @param tunnelBytes the largest payload of a datagram that arrives. */
function behindTunnel(tunnelBytes: number, packetBytesMax: number): SerfCluster {
  const cluster = new SerfCluster({ seed: 1, size: 6 }, () => ({
    memberlist: { packetBytesMax, compression: false, label: "cluster" },
    onQuery: (query) => query.respond(new Uint8Array(900).fill(120)),
  }));
  cluster.world.faults.setEverywhere({ datagramBytesMax: tunnelBytes });
  cluster.form();
  cluster.runFor(3_000);
  return cluster;
}

/** Sends events of many sizes at once. @returns how many of them each member has after 2 s. */
function burst(cluster: SerfCluster): number[] {
  for (let i = 0; i < 40; i++) cluster.node(0).life.serf.userEvent("deploy", new Uint8Array(100 + i), false);
  cluster.runFor(2_000);
  return cluster.nodes.map(({ life }) => life.userEvents.length);
}

Deno.test("packet size: a burst of events loses packets in a tunnel with an MTU of 1280", () => {
  const cluster = behindTunnel(1_252, 1_400);
  burst(cluster);
  ok(cluster.world.network.counters.packetsLost > 10);
});

Deno.test("packet size: no packet of events, queries or responses is larger than the option says", () => {
  for (let bytes = 576; bytes <= 1_400; bytes += 103) {
    const cluster = behindTunnel(bytes, bytes);
    deepEqual(burst(cluster), Array(6).fill(40), `${bytes} bytes`);
    equal(
      Object.keys(ask(cluster, cluster.node(0), { timeoutMs: 2_000 }, "x".repeat(700)).answers).length,
      6,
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
