/** Measures the time until a crash is detected by the first member, and by all. SWIM sections 3 and 4.3. */
import type { SimCluster } from "../../../lib/sim/sim_cluster.ts";
import type { SimLife, SimNode } from "../../../lib/sim/sim_node.ts";
import { Arrivals } from "../../../lib/sim/experiments/arrivals.ts";

/** Virtual time between two searches for new events. The measured times are exact. */
const LOOK_EVERY_MS = 50;

/** The result of {@linkcode crashAndDetect}. */
export interface Detection {
  /** Number of members that could detect the crash. */
  readonly members: number;
  /** For each member that declared the victim failed, the time since the crash in milliseconds, ascending. */
  readonly timesMs: readonly number[];
}

/** What to wait for. */
export interface DetectionLimits {
  /**
   * The event that a member records when it declares another member failed: `leave` in memberlist, `member-failed` in
   * Serf.
   */
  readonly eventType: string;
  /** Waits until the first member has detected the crash, or until all members have. */
  readonly until: "first" | "all";
  /** Time limit, in virtual milliseconds. */
  readonly limitMs: number;
  /** Ends the victim. @default {kills its process} */
  readonly crash?: (() => void) | undefined;
}

/** Crashes `victim` and measures when the others detect it. */
export function crashAndDetect<L extends SimLife>(
  cluster: SimCluster<L>,
  victim: SimNode<L>,
  { eventType, until, limitMs, crash = () => victim.crash() }: DetectionLimits,
): Detection {
  crash();
  const others = cluster.running;
  const startMs = cluster.world.clock.nowMs();
  const arrivals = new Arrivals(others, { type: eventType, subject: victim.name }, startMs);
  const isOver = until === "all" ? () => arrivals.isComplete() : () => arrivals.count() > 0;
  cluster.runUntil(isOver, limitMs, LOOK_EVERY_MS);
  arrivals.count();
  return { members: others.length, timesMs: arrivals.timesMs };
}

/**
 * The protocol period after the crash in which the victim was first pinged: SWIM's measure of detection. The
 * ping needs one more period to fail, which is subtracted. The first period after the crash is 1.
 */
export function detectionPeriod(firstMs: number, probeIntervalMs: number): number {
  return Math.max(1, Math.ceil(firstMs / probeIntervalMs - 1));
}
