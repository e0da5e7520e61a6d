/** What simulated members remember about each other. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import type { MemberPast } from "../../lib/report/member_history.ts";
import { Keyring } from "../../lib/memberlist/network/keyring.ts";
import { CutKind } from "../../lib/sim/faults.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimCluster } from "../../lib/sim/sim_cluster.ts";
import { formedCluster, serfCluster, untilAllSee } from "../support/serf_world.ts";

const KEY = new Uint8Array(32).fill(7);

/** Three members, and what n0 remembers of one. */
function rememberingCluster(): { cluster: SimCluster<SerfLife>; past: (name: string) => MemberPast } {
  const cluster = formedCluster(3, () => ({ remembers: true }));
  return { cluster, past: (name) => cluster.node(0).life.history!.of(name) };
}

Deno.test("cluster: the member history records a healthy member's round-trip times and last ping", () => {
  const { cluster, past } = rememberingCluster();
  cluster.runFor(10_000);
  const { roundTripMs, roundTripMaxMs, heardAtMs, seenFrom, failures, accusers, udpFailedAtMs } = past("n1");
  ok(roundTripMs! > 0 && roundTripMs! <= roundTripMaxMs!);
  ok(cluster.world.clock.wallMs() - heardAtMs < 5_000);
  deepEqual([seenFrom, failures, accusers, udpFailedAtMs], ["", 0, [], 0]);
});

Deno.test("cluster: the member history records a failure, who suspected it, the TCP error and the return", () => {
  const { cluster, past } = rememberingCluster();
  const failed = cluster.node(1);
  failed.crash();
  ok(untilAllSee(cluster, "n1", "failed", 60_000));
  const { failures, accusers, udpFailedAtMs, statusAtMs, tcpError } = past("n1");
  ok(accusers.length > 0 && accusers.every(({ name }) => name === "n0" || name === "n2"));
  ok(udpFailedAtMs > 0 && statusAtMs >= udpFailedAtMs);
  equal(failures, 1);
  ok(tcpError.includes("refused"), tcpError);
  failed.start();
  cluster.join(failed, cluster.node(0));
  ok(untilAllSee(cluster, "n1", "alive", 60_000));
  equal(past("n1").returns, 1);
});

Deno.test("cluster: the member history records a refuted suspicion", () => {
  const { cluster, past } = rememberingCluster();
  const hosts = cluster.nodes.map(({ host }) => host);
  for (const host of [hosts[0]!, hosts[2]!]) cluster.world.faults.cut(host, hosts[1]!, CutKind.all);
  ok(cluster.runUntil(() => past("n1").accusers.length > 0, 20_000));
  cluster.world.faults.heal();
  ok(cluster.runUntil(() => past("n1").refutations > 0, 20_000));
  equal(past("n1").failures, 0);
});

Deno.test("cluster: the member history records senders with a different key or no key", () => {
  for (const key of [new Uint8Array(32).fill(9), undefined]) {
    const cluster = serfCluster(2, ({ name }) => ({
      keyring: name === "n0" ? new Keyring([KEY]) : key && new Keyring([key]),
      remembers: true,
    }));
    for (const node of cluster.nodes) node.start();
    cluster.join(cluster.node(1), cluster.node(0));
    cluster.runFor(2_000);
    const [sender] = cluster.node(0).life.history!.undecryptable;
    ok(sender!.address.startsWith("10.0.0.2:"));
    equal(sender!.isUnencrypted, key === undefined);
  }
});
