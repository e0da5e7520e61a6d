/** Measures the claims of the SWIM paper: detection time, its bound, and load. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { MemberlistOptions } from "../../../lib/memberlist/options.ts";
import { memberlistCluster } from "../../../lib/sim/sim_cluster.ts";
import { crashAndDetect, detectionPeriod } from "./detection.ts";

const PERIOD_MS = 1_000;
/**
 * SWIM before its section 4.2: a failed probe takes one period, and the node is then declared dead without
 * suspicion.
 */
const NO_SUSPICION: Partial<MemberlistOptions> = {
  suspicionMult: 0,
  lifeguard: { probe: false, suspicion: false, buddy: false },
  refutableDeaths: false,
  finalPings: false,
  eagerGossip: false,
  deathWatch: false,
  compression: false,
  probeIntervalMs: PERIOD_MS,
};
/** Number of members that crash, one after the other, before a new cluster is formed. */
const CRASHES_PER_CLUSTER = 8;

/**
 * Crashes members at random times. Each member crashes after the previous crash has been detected.
 *
 * @param members size of each complete cluster.
 * @param crashes number of crashes.
 * @returns the protocol period of the first detection of each crash (see {@linkcode detectionPeriod}).
 */
export function firstDetections(seed: number, members: number, crashes: number): number[] {
  const periods: number[] = [];
  for (let round = 0; periods.length < crashes; round++) {
    const random = new SeededRandom(seed + round, "moments");
    const cluster = memberlistCluster(
      { seed: seed + round, size: members, checked: false },
      () => ({ options: NO_SUSPICION }),
    );
    cluster.formAtOnce();
    cluster.runFor(PERIOD_MS);
    for (const victim of cluster.nodes.slice(0, Math.min(CRASHES_PER_CLUSTER, crashes - periods.length))) {
      cluster.runFor(random.uniform() * PERIOD_MS);
      const limits = { eventType: "leave", until: "first", limitMs: 2 * members * PERIOD_MS } as const;
      const { timesMs } = crashAndDetect(cluster, victim, limits);
      periods.push(timesMs.length === 0 ? Infinity : detectionPeriod(timesMs[0]!, PERIOD_MS));
    }
  }
  return periods;
}

/**
 * The expected period of the first detection. In a cluster of n members, each other member has pinged the
 * victim by the end of period k with probability k / (n - 1), independently of the others. For large n, the
 * expectation approaches e / (e - 1).
 */
export function expectedDetectionPeriod(members: number): number {
  let sum = 0;
  for (let k = 0; k < members - 1; k++) sum += (1 - k / (members - 1)) ** (members - 1);
  return sum;
}

/** What one member of an idle cluster sends per protocol period, on average. */
export interface Load {
  /** Datagrams: pings, acks, gossip. */
  readonly packets: number;
  /** Bytes of datagrams. */
  readonly bytes: number;
  /** Push/pulls that the member begins. */
  readonly pushPulls: number;
}

/** Forms a cluster, waits until it is idle, and measures its traffic for `periods` protocol periods. */
export function loadAtRest(seed: number, members: number, periods: number): Load {
  const options = { compression: false, probeIntervalMs: PERIOD_MS };
  const cluster = memberlistCluster({ seed, size: members, checked: false }, () => ({ options }));
  cluster.formAtOnce();
  // The start of each member causes gossip, which ends within this time.
  const REST_MS = 30 * PERIOD_MS;
  cluster.runFor(REST_MS);
  const { counters } = cluster.world.network;
  const { packetsSent, packetBytesSent } = counters;
  // Both sides count a push/pull.
  const pushPullsBegun = () =>
    cluster.nodes.reduce((sum, { memberlist }) => sum + memberlist.counters.pushPulls, 0) / 2;
  const pushPullsBefore = pushPullsBegun();
  cluster.runFor(periods * PERIOD_MS);
  const share = members * periods;
  return {
    packets: (counters.packetsSent - packetsSent) / share,
    bytes: (counters.packetBytesSent - packetBytesSent) / share,
    pushPulls: (pushPullsBegun() - pushPullsBefore) / share,
  };
}

/**
 * Observes all pairs of members of a complete cluster.
 *
 * @returns the largest number of periods between two answered pings from one member to another.
 */
export function longestProbeGap(seed: number, members: number, periods: number): number {
  const options = { compression: false, probeIntervalMs: PERIOD_MS };
  const cluster = memberlistCluster({ seed, size: members, checked: false }, () => ({ options }));
  cluster.formAtOnce();
  cluster.runFor(PERIOD_MS);
  const pings = cluster.nodes.map(({ life }) => life.delegate.pings);
  const seen = pings.map((counts) => new Map(counts));
  const lastPeriod = pings.map(() => new Map<string, number>());
  let longest = 0;
  for (let period = 1; period <= periods; period++) {
    cluster.runFor(PERIOD_MS);
    pings.forEach((counts, observer) => {
      for (const { name } of cluster.nodes) {
        if (name === cluster.node(observer).name) continue;
        const since = period - (lastPeriod[observer]!.get(name) ?? 0);
        longest = Math.max(longest, since);
        if (counts.get(name) === seen[observer]!.get(name)) continue;
        lastPeriod[observer]!.set(name, period);
        seen[observer]!.set(name, counts.get(name)!);
      }
    });
  }
  return longest;
}
