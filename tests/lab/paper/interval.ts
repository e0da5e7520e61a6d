/**
 * Lifeguard's interval experiment: some members block repeatedly. The experiment counts how often healthy members are
 * declared failed.
 */
import { LIFEGUARD, type LifeguardOptions, type MemberlistOptions } from "../../../lib/memberlist/options.ts";
import type { MemberlistLife } from "../../../lib/sim/memberlist_life.ts";
import { memberlistCluster, type SimCluster } from "../../../lib/sim/sim_cluster.ts";

/** Turns off everything that the engine adds to the algorithms of the paper. */
const AS_PUBLISHED: Partial<MemberlistOptions> = {
  eagerGossip: false,
  deathWatch: false,
  refutableDeaths: false,
  finalPings: false,
};
const SWIM: Readonly<LifeguardOptions> = { probe: false, suspicion: false, buddy: false };

/** The configurations of the paper's table, in its order, and the engine's defaults. */
export const CONFIGURATIONS: Readonly<Record<string, Partial<MemberlistOptions>>> = {
  "SWIM": { ...AS_PUBLISHED, lifeguard: SWIM },
  "LHA-Probe": { ...AS_PUBLISHED, lifeguard: { ...SWIM, probe: true } },
  "LHA-Suspicion": { ...AS_PUBLISHED, lifeguard: { ...SWIM, suspicion: true } },
  "Buddy System": { ...AS_PUBLISHED, lifeguard: { ...SWIM, buddy: true } },
  "Lifeguard": { ...AS_PUBLISHED, lifeguard: LIFEGUARD },
  "this agent": {},
};

/** The parameters of one run. */
export interface IntervalRun {
  readonly seed: number;
  readonly members: number;
  /** Number of members that block, all at the same times: the paper's C. */
  readonly slow: number;
  /** Duration of each block in milliseconds: the paper's D. */
  readonly blockedMs: number;
  /** Time between two blocks in milliseconds: the paper's I. */
  readonly runningMs: number;
  /** Duration of the experiment in milliseconds. A block that has begun before its end is completed. */
  readonly durationMs: number;
  readonly options: Partial<MemberlistOptions>;
}

/** The result of one run. */
export interface IntervalOutcome {
  /** Number of times that a member declared a healthy member failed. Healthy members are those that never block. */
  readonly falsePositives: number;
  /** Number of these declarations that healthy members made. */
  readonly atHealthy: number;
  /** Datagrams sent by all members. */
  readonly messages: number;
  /** Bytes of these datagrams. */
  readonly bytes: number;
}

/** Time between the join and the first block. */
const QUIET_MS = 15_000;

/** Forms a cluster, blocks members 0 to `slow - 1` repeatedly, and counts false positives. */
export function runInterval(run: IntervalRun): IntervalOutcome {
  const { seed, members, slow, options } = run;
  const cluster = memberlistCluster({ seed, size: members, checked: false }, () => ({ options }));
  cluster.formAtOnce();
  cluster.runFor(QUIET_MS);
  cluster.clearEvents();
  const { counters } = cluster.world.network;
  const before = { messages: counters.packetsSent, bytes: counters.packetBytesSent };
  const schedule = { blockedMs: run.blockedMs, runningMs: run.runningMs, timersRun: true };
  for (const node of cluster.nodes.slice(0, slow)) node.beginSlow(schedule);
  cluster.runFor(run.durationMs);
  for (const node of cluster.nodes) node.endSlow();
  // Waits for the end of the last block and for its effects.
  cluster.runFor(run.blockedMs + run.runningMs);
  return {
    ...countFalsePositives(cluster, slow),
    messages: counters.packetsSent - before.messages,
    bytes: counters.packetBytesSent - before.bytes,
  };
}

function countFalsePositives(
  cluster: SimCluster<MemberlistLife>,
  slow: number,
): Pick<IntervalOutcome, "falsePositives" | "atHealthy"> {
  const slowNames = new Set(cluster.nodes.slice(0, slow).map(({ name }) => name));
  let falsePositives = 0;
  let atHealthy = 0;
  for (const node of cluster.nodes) {
    const wrong = node.events.filter(({ type, subject }) =>
      type === "leave" && !slowNames.has(subject)
    ).length;
    falsePositives += wrong;
    if (!slowNames.has(node.name)) atHealthy += wrong;
  }
  return { falsePositives, atHealthy };
}
