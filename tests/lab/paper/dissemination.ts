/** Like Serf's convergence simulator, measures the time until gossip alone has reached 99.99 % of a cluster. */
import { reachedMs } from "../../../lib/sim/experiments/arrivals.ts";
import { GossipCluster } from "./gossip_cluster.ts";

/** The share of the members that a message must reach. */
export const CONVERGED_RATIO = 0.9999;

/** A result of Serf's convergence simulator for a cluster with default options. */
export interface PublishedConvergence {
  readonly members: number;
  readonly lossRatio: number;
  /** Time until a message has reached 99.99 % of the members. */
  readonly publishedMs: number;
}

/**
 * Results for gossip to three nodes every 200 ms, which is the default of HashiCorp's Serf and of this agent.
 * https://www.serf.io/docs/internals/simulator.html
 */
export const PUBLISHED_CONVERGENCE: readonly PublishedConvergence[] = [
  { members: 30, lossRatio: 0, publishedMs: 1_800 },
  { members: 1_000, lossRatio: 0, publishedMs: 2_200 },
  { members: 10_000, lossRatio: 0, publishedMs: 2_600 },
  { members: 30, lossRatio: 0.25, publishedMs: 2_400 },
  { members: 1_000, lossRatio: 0.25, publishedMs: 3_000 },
  { members: 10_000, lossRatio: 0.25, publishedMs: 3_400 },
];

/**
 * Broadcasts messages from random members, one after the other.
 *
 * @returns the time that each message took to reach 99.99 % of the other members, in milliseconds, ascending. The
 *   time of a message that reached fewer members is Infinity. This is possible, because gossip sends each message a
 *   limited number of times, and push/pull is not simulated.
 */
export function convergenceTimes(
  seed: number,
  members: number,
  lossRatio: number,
  messages: number,
): number[] {
  const cluster = new GossipCluster({ seed, size: members, options: { compression: false } });
  cluster.lossRatio = lossRatio;
  const times = Array.from({ length: messages }, () => {
    cluster.broadcast();
    const { timesMs, pairs } = cluster.settle();
    return reachedMs(timesMs, pairs, CONVERGED_RATIO) ?? Infinity;
  });
  return times.sort((a, b) => a - b);
}
