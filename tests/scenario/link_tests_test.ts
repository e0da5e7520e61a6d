/** Link checks between simulated members: Serf.testLink(). */
import { deepEqual, equal, ok } from "../support/assert.ts";
import type { LinkTest } from "../../lib/report/report.ts";
import { Keyring } from "../../lib/memberlist/network/keyring.ts";
import { CutKind } from "../../lib/sim/faults.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimCluster } from "../../lib/sim/sim_cluster.ts";
import { formedCluster } from "../support/serf_world.ts";

const KEY = new Uint8Array(32).fill(7);
/** More than a check takes. */
const LIMIT_MS = 1_600;

/** @returns the link from n0 to n1, and how long the check took. */
function check(cluster: SimCluster<SerfLife>): LinkTest & { lastedMs: number } {
  const { clock } = cluster.world;
  const startMs = clock.nowMs();
  let result: LinkTest | undefined;
  cluster.node(0).life.serf.testLink("n1", (check) => result = check);
  ok(cluster.runUntil(() => result !== undefined, LIMIT_MS));
  return { ...result!, lastedMs: clock.nowMs() - startMs };
}

/** A cluster of three, with a fault between n0 and n1. */
function clusterWith(fault: "datagrams" | "connections" | "none", isReverse = false): SimCluster<SerfLife> {
  const cluster = formedCluster(3);
  const [a, b] = [cluster.node(0).host, cluster.node(1).host];
  const [from, to] = isReverse ? [b, a] : [a, b];
  if (fault !== "none") cluster.world.faults.cut(from, to, CutKind[fault]);
  return cluster;
}

Deno.test("cluster: the test of a healthy link finishes quickly, and reports round-trip times and the full packet size", () => {
  const { to, address, udpBytes, udpBytesMax, tcpError, udpMs, tcpMs, lastedMs } = check(clusterWith("none"));
  deepEqual([to, address, udpBytes, udpBytesMax, tcpError], ["n1", "10.0.0.2:7946", 1400, 1400, ""]);
  ok(udpMs! > 0 && udpMs! < 2 && tcpMs! > 0 && tcpMs! < 10 && lastedMs < 500);
});

Deno.test("cluster: a link test finds blocked UDP in either direction, and TCP that is refused", () => {
  for (const isReverse of [false, true]) {
    const { udpMs, udpBytes, tcpMs } = check(clusterWith("datagrams", isReverse));
    deepEqual([udpMs, udpBytes, tcpMs !== undefined], [undefined, 0, true]);
  }
  const { udpBytes, tcpMs, tcpError } = check(clusterWith("connections"));
  deepEqual([udpBytes, tcpMs], [1400, undefined]);
  equal(tcpError, "dial tcp 10.0.0.2:7946: connect: connection refused");
});

Deno.test("cluster: a link test reports a refused connection, even if the refusal comes after its last ping times out", () => {
  const cluster = clusterWith("connections");
  cluster.world.faults.setEverywhere({ latencyMs: 400 });
  equal(check(cluster).tcpError, "dial tcp 10.0.0.2:7946: connect: connection refused");
});

Deno.test("cluster: a link test finds the largest datagram that passes, even with encryption", () => {
  for (const keyring of [undefined, new Keyring([KEY])]) {
    const cluster = formedCluster(3, () => ({ keyring }));
    for (const limit of [1_400, 1_399, 1_299, 1_100, 999, 575]) {
      cluster.world.faults.setEverywhere({ datagramBytesMax: limit });
      const { udpBytes, udpBytesMax } = check(cluster);
      equal(udpBytesMax, 1_400);
      if (limit === 575) ok(udpBytes > 60 && udpBytes < 160, `${udpBytes}`);
      else equal(udpBytes, [1_400, 1_300, 1_200, 1_000, 576].find((size) => size <= limit));
    }
  }
});

Deno.test("cluster: with 10 % packet loss, 98 of 100 link tests find the full size", () => {
  const cluster = formedCluster(3);
  cluster.world.faults.setEverywhere({ lossRatio: 0.1 });
  let full = 0;
  for (let i = 0; i < 100; i++) if (check(cluster).udpBytes === 1_400) full++;
  ok(full >= 98, `${full}`);
});

Deno.test("cluster: concurrent link tests of one member share a result, and at most 64 members are tested at once", () => {
  const cluster = formedCluster(67);
  const { serf } = cluster.node(0).life;
  const results: (LinkTest | undefined)[] = [];
  const begin = (name: string) => serf.testLink(name, (check) => results.push(check));
  for (let i = 1; i <= 64; i++) begin(`n${i}`);
  begin("n65");
  equal(results.length, 1);
  equal(results[0], undefined);
  begin("n1");
  cluster.runFor(LIMIT_MS);
  equal(results.length, 66);
  equal(results.filter((check) => check?.to === "n1").length, 2);
  begin("n65");
  cluster.runFor(LIMIT_MS);
  equal(results.at(-1)?.to, "n65");
});

Deno.test("cluster: link tests change neither the health score nor the coordinate", () => {
  // No probe runs during the test.
  const cluster = formedCluster(3, () => ({ memberlist: { probeIntervalMs: 1e7 } }));
  const { serf } = cluster.node(0).life;
  const state = () => [serf.memberlist.healthScore, serf.coordinateOf("n0"), serf.coordinateOf("n1")];
  const before = state();
  cluster.world.faults.cut(cluster.node(0).host, cluster.node(1).host);
  let checks = 0;
  for (const name of ["n1", "n2"]) serf.testLink(name, () => checks++);
  cluster.runFor(LIMIT_MS);
  equal(checks, 2);
  deepEqual(state(), before);
});
