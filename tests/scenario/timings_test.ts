/** The timings that users can set, in simulated clusters. */
import { ok } from "../support/assert.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";
import { resolveMemberlistOptions, type Timings } from "../../lib/memberlist/options.ts";

const SIZE = 10;
const CLUSTERS = 40;

/**
 * The sums of all clusters: the time in which probes find a crashed member, and the packets that an idle cluster sends in a minute.
 * @param whileRunning true: the members change their timings after the start.
 */
function measure(timings: Partial<Timings>, whileRunning = false): { detectedMs: number; packets: number } {
  const results = Array.from({ length: CLUSTERS }, (_, i) => i + 1).map((seed) => {
    const options = { deathWatch: false, ...whileRunning ? {} : timings };
    const cluster = memberlistCluster({ seed, size: SIZE }, () => ({ options }));
    const { clock, network } = cluster.world;
    cluster.form();
    cluster.runFor(5_000);
    if (whileRunning) {
      for (const { memberlist } of cluster.running) {
        memberlist.change(resolveMemberlistOptions({ name: "any", ...timings }));
      }
    }
    const before = network.counters.packetsSent;
    cluster.runFor(60_000);
    const packets = network.counters.packetsSent - before;
    const victim = cluster.node(4);
    const crashMs = clock.nowMs();
    victim.crash();
    const isFound = () => cluster.running.every((observer) => cluster.sight(observer, victim) === "dead");
    ok(cluster.runUntil(isFound, 600_000, 0), "the crash is found");
    return { detectedMs: clock.nowMs() - crashMs, packets };
  });
  const sum = (field: "detectedMs" | "packets") =>
    results.reduce((total, result) => total + result[field], 0);
  return { detectedMs: sum("detectedMs"), packets: sum("packets") };
}

Deno.test("cluster: timings: with a fifth of the probe interval, a crash is found five times as fast for five times the packets", () => {
  const timings = { probeIntervalMs: 200, probeTimeoutMs: 100 };
  const usual = measure({});
  for (const whileRunning of [false, true]) {
    const fast = measure(timings, whileRunning);
    const times = usual.detectedMs / fast.detectedMs;
    const packets = fast.packets / usual.packets;
    ok(times > 4.5 && times < 5.5, `${times} times as fast`);
    ok(packets > 4.5 && packets < 5.5, `${packets} times the packets`);
  }
});
