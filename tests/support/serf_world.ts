/** Small simulated clusters of Serf nodes. */
import { LogLevel } from "../../lib/base/ports.ts";
import { SerfLife, type SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import { SimCluster } from "../../lib/sim/sim_cluster.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";

/** Creates a cluster, but does not start its nodes. */
export function serfCluster(
  size: number,
  choose: (node: SimNode<SerfLife>) => SerfLifeOptions = () => ({}),
  seed = 1,
): SimCluster<SerfLife> {
  const options = { seed, size, logLevel: LogLevel.trace };
  return new SimCluster<SerfLife>(options, (node, ports) => new SerfLife(node, ports, choose(node)));
}

/** Creates a cluster. Its nodes have joined, and have received all join messages. */
export function formedCluster(
  size: number,
  choose: (node: SimNode<SerfLife>) => SerfLifeOptions = () => ({}),
  seed = 1,
): SimCluster<SerfLife> {
  const cluster = serfCluster(size, choose, seed);
  cluster.form();
  cluster.runFor(3000);
  return cluster;
}

/**
 * Advances the clock until all running nodes list `name` with `status`. "unknown" means that they do not list it.
 * @returns false after `limitMs`.
 */
export function untilAllSee(
  cluster: SimCluster<SerfLife>,
  name: string,
  status: string,
  limitMs: number,
): boolean {
  return cluster.runUntil(
    () => cluster.running.every((node) => (node.life.view[name] ?? "unknown") === status),
    limitMs,
  );
}
