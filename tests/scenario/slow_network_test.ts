/** Round trips that take longer than the probe timeout: 500 ms in the profile `lan`. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { distanceSeconds } from "../../lib/coordinate/coordinate.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";

/** The round-trip time that `serf rtt` prints on node 0 for another node, in milliseconds. */
function estimateMs(cluster: SerfCluster, name: string): number {
  const { serf } = cluster.node(0).life;
  return 1000 * distanceSeconds(serf.coordinateOf("n0")!, serf.coordinateOf(name)!);
}

/** The log lines of node 0 about slow links, without their times. */
function linesOf(cluster: SerfCluster): string[] {
  return cluster.node(0).logger.lines.map((line) => line.slice(line.indexOf("[")));
}

for (const [roundTripMs, jitterMs, size] of [[600, 0, 2], [600, 0, 5], [550, 0, 5], [600, 300, 5]] as const) {
  Deno.test(`slow network: with round trips of ${roundTripMs} ms and jitter of ${jitterMs} ms, ${size} members estimate them well, and one log line suggests the wan profile`, () => {
    const cluster = new SerfCluster({ seed: 1, size });
    cluster.form();
    const latencyMs = roundTripMs / 2 - jitterMs / 4;
    cluster.world.faults.setEverywhere({ latencyMs, jitterMs: jitterMs / 2 });
    cluster.runFor(300_000);
    for (const { name } of cluster.nodes.slice(1)) {
      const ms = estimateMs(cluster, name);
      ok(Math.abs(ms - roundTripMs) < roundTripMs / 4, `${name}: ${ms} ms`);
    }
    const lines = linesOf(cluster);
    equal(lines.length, 1, lines.join("\n"));
    match(
      lines[0]!,
      /Round trips to most members take up to [5-7][0-9]{2} ms, but the probe timeout is 500 ms: use the wan profile /,
    );
    equal(cluster.countEvents("member-failed"), 0);
  });
}

Deno.test("slow network: round trips of 300 and 450 ms cause no log line", () => {
  for (const roundTripMs of [300, 450]) {
    const cluster = new SerfCluster({ seed: 1, size: 5 });
    cluster.form();
    cluster.world.faults.setEverywhere({ latencyMs: roundTripMs / 2, jitterMs: 0 });
    cluster.runFor(120_000);
    deepEqual(linesOf(cluster), []);
  }
});

Deno.test("slow network: if only one member is slow, the log names this member and not a profile", () => {
  for (const size of [3, 5, 10]) {
    const cluster = new SerfCluster({ seed: 1, size });
    cluster.form();
    const slow = cluster.node(1);
    for (const node of cluster.nodes) {
      if (node === slow) continue;
      for (const [from, to] of [[node, slow], [slow, node]] as const) {
        cluster.world.faults.setLink(from.host, to.host, { latencyMs: 300, jitterMs: 0 });
      }
    }
    cluster.runFor(300_000);
    const lines = linesOf(cluster);
    equal(lines.length, 1, lines.join("\n"));
    match(lines[0]!, /Round trips to n1 take up to 600 ms, but the probe timeout is 500 ms: its host is /);
    match(
      slow.logger.lines.at(-1)!,
      /Round trips to most members take up to 600 ms/,
      "for the slow member, all others are slow",
    );
  }
});
