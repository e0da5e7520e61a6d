/** The plan of one run: everything that the seed decides before the run begins. */
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { type MemberlistOptions, PROFILES } from "../../lib/memberlist/options.ts";
import type { SerfOptions } from "../../lib/serf/options.ts";

/** The names of all faults. `--without` takes them. */
export const FAULTS = [
  "loss",
  "duplicate",
  "reorder",
  "latency",
  "break",
  "middlebox",
  "firewall",
  "one-way",
  "bad-link",
  "partition",
  "asymmetric",
  "flapping",
  "slow",
  "freeze",
  "busy",
  "crash",
  "restart",
  "container",
  "outage",
  "power",
  "disk",
  "leave",
  "force-leave",
  "prune",
  "keys",
  "twin",
  "move",
  "hostile-packets",
  "tcp-only",
] as const;
export type FaultName = typeof FAULTS[number];

/** Changes to a plan. The other values of the plan stay the same. Such changes make a failure smaller. */
export interface PlanOverrides {
  /** Number of members, 2 to 200. */
  readonly size?: number | undefined;
  /** Duration of the faults in milliseconds. */
  readonly chaosMs?: number | undefined;
  /** Faults to leave out. */
  readonly without?: readonly FaultName[] | undefined;
}

export interface RunPlan {
  readonly seed: number;
  readonly size: number;
  readonly chaosMs: number;
  /**
   * The faults that the seed selects, without the faults that were left out. Each fault has its own random numbers.
   * So the other faults stay the same when one fault is left out.
   */
  readonly faults: readonly FaultName[];
  readonly family: "ipv4" | "ipv6";
  readonly encrypted: boolean;
  /** Whether members keep snapshots. */
  readonly snapshots: boolean;
  readonly rejoinAfterLeave: boolean;
  readonly memberlist: Partial<MemberlistOptions>;
  readonly serf: Partial<Omit<SerfOptions, "memberlist">>;
}

/** Approximate maximum of the duration of the faults, multiplied by the number of members. */
const CHAOS_BUDGET_MS = 400_000;
const CHAOS_MIN_MS = 12_000;
const CHAOS_MAX_MS = 150_000;

/**
 * One of a run's independent streams of random numbers.
 *
 * The name of a stream is part of its seed. The names must not change, because the results in evidence.md depend
 * on them.
 */
export function runStream(seed: number, name: string): SeededRandom {
  return new SeededRandom(seed, `vopr ${name.replace("hostile-packets", "outsider")}`);
}

/** @param seed any 32-bit integer. */
export function planOf(seed: number, overrides: PlanOverrides = {}): RunPlan {
  const random = runStream(seed, "plan");
  const drawnSize = drawSize(random);
  const stretch = 0.5 + random.uniform();
  const drawnMs = Math.round(
    Math.min(CHAOS_MAX_MS, Math.max(CHAOS_MIN_MS, CHAOS_BUDGET_MS * stretch / drawnSize)),
  );
  const drawnFaults = drawFaults(seed, random);
  const family = random.below(8) === 0 ? "ipv6" : "ipv4";
  const encrypted = random.below(4) === 0 || drawnFaults.includes("keys");
  const snapshots = random.below(2) === 0 || drawnFaults.includes("disk") || drawnFaults.includes("power");
  const rejoinAfterLeave = random.below(2) === 0;
  const memberlist = drawMemberlist(random);
  const serf = drawSerf(random, rejoinAfterLeave);
  return {
    seed,
    size: overrides.size ?? drawnSize,
    chaosMs: overrides.chaosMs ?? drawnMs,
    faults: drawnFaults.filter((fault) => !overrides.without?.includes(fault)),
    family,
    encrypted,
    snapshots,
    rejoinAfterLeave,
    memberlist,
    serf,
  };
}

/** Most clusters have at most 8 members. Seven in a thousand have more than 40. */
function drawSize(random: SeededRandom): number {
  const die = random.below(1000);
  const uniform = random.uniform();
  const between = (low: number, high: number) => low + Math.floor(uniform * (high - low + 1));
  if (die < 720) return between(2, 8);
  if (die < 950) return between(9, 16);
  if (die < 993) return between(17, 40);
  return die < 998 ? between(41, 80) : between(81, 200);
}

/** Selects a random subset of the faults (swarm testing). Some bugs appear only when other faults are absent. */
function drawFaults(seed: number, random: SeededRandom): FaultName[] {
  const share = [0.06, 0.15, 0.3, 0.5][random.below(4)]!;
  // Each fault has its own random stream, so that a new fault in the list does not change the selection of the
  // others.
  const drawn = FAULTS.filter((fault) => runStream(seed, `draw of ${fault}`).uniform() < share);
  const spare = FAULTS[random.below(FAULTS.length)]!;
  const chosen = drawn.length === 0 ? [spare] : drawn;
  // The simulated network can only have one partition at a time. So only one of the three faults that divide it is
  // kept.
  const divisions = chosen.filter(isDivision);
  const kept = divisions[random.below(Math.max(1, divisions.length))];
  // In a key rotation, the operator counts answers by name. So there must be no two members with the same name.
  const isLockedOut = (fault: FaultName) => fault === "twin" && chosen.includes("keys");
  return chosen.filter((fault) => (!isDivision(fault) || fault === kept) && !isLockedOut(fault));
}

function isDivision(fault: FaultName): boolean {
  return fault === "partition" || fault === "asymmetric" || fault === "flapping";
}

function drawMemberlist(random: SeededRandom): Partial<MemberlistOptions> {
  const profile = random.below(3) === 0 ? PROFILES.lan : PROFILES.local;
  return {
    ...profile,
    compression: random.below(2) === 0,
    tcpPings: random.below(4) !== 0,
    pushPullIntervalMs: profile.pushPullIntervalMs / (1 + random.below(3)),
    gossipToTheDeadMs: profile.gossipToTheDeadMs / (1 + random.below(3)),
    suspicionMaxTimeoutMult: 2 + random.below(5),
    // The smallest value is larger than every message of a run.
    packetBytesMax: [700, 1400, 1400, 8000][random.below(4)]!,
  };
}

function drawSerf(random: SeededRandom, rejoinAfterLeave: boolean): Partial<Omit<SerfOptions, "memberlist">> {
  const forgetsSoon = random.below(3) === 0;
  const reconnectTimeoutMs = 10_000 + random.below(110_000);
  const tombstoneTimeoutMs = 10_000 + random.below(110_000);
  return {
    rejoinAfterLeave,
    leavePropagateDelayMs: random.below(3) * 500,
    broadcastTimeoutMs: 1_000 + 1_000 * random.below(5),
    reapIntervalMs: 1_000 + 1_000 * random.below(15),
    reconnectIntervalMs: 2_000 + 1_000 * random.below(15),
    recentIntentTimeoutMs: [10_000, 60_000, 300_000][random.below(3)]!,
    maxQueueDepth: [8, 64, 4096][random.below(3)]!,
    queueCheckIntervalMs: 5_000,
    eventBuffer: [16, 512, 512][random.below(3)]!,
    queryBuffer: [16, 512, 512][random.below(3)]!,
    ...(forgetsSoon ? { reconnectTimeoutMs, tombstoneTimeoutMs } : {}),
  };
}
