/** Defines a simulation scenario: the cluster, its network, and the faults to inject. */
import { OptionError } from "../../base/errors.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import { type ProfileName, PROFILES } from "../../memberlist/options.ts";

/** The options of a simulation. Ratios are in [0, 1], times in milliseconds. The seed determines all random choices. */
export interface Scenario {
  /** Number of members, 2 to {@linkcode SIMULATED_NODES_MAX}. @default {100} */
  readonly nodes: number;
  /** The protocol's intervals and timeouts, for one host, a local network or the internet. @default {"lan"} */
  readonly profile: ProfileName;
  /** Any 32-bit integer. @default {1} */
  readonly seed: number;
  /** How long the simulation runs after the cluster has formed. @default {60000} */
  readonly durationMs: number;
  /** Share of lost datagrams. @default {0} */
  readonly lossRatio: number;
  /** Share of datagrams that arrive twice. @default {0} */
  readonly duplicateRatio: number;
  /** Share of datagrams that are delayed by up to 50 ms, so that others overtake them. @default {0} */
  readonly reorderRatio: number;
  /** Minimum latency of a packet. @default {0.25} */
  readonly latencyMs: number;
  /** Maximum additional delay of a packet. The delay is random. @default {0.5} */
  readonly jitterMs: number;
  /**
   * Share of the members that a partition separates from the others. The partition begins at the start of the
   * simulation.
   * @default {0}
   */
  readonly partitionRatio: number;
  /** Duration of the partition. @default {durationMs / 2} */
  readonly partitionMs: number;
  /** Number of slow members, whose processes pause repeatedly. @default {0} */
  readonly slow: number;
  /** How long a slow member pauses. @default {4000} */
  readonly slowBlockedMs: number;
  /** How long a slow member runs between pauses. @default {1000} */
  readonly slowRunningMs: number;
  /** Number of members that are killed together, {@linkcode KILL_AT_MS} after the start. @default {1} */
  readonly kill: number;
  /**
   * Number of restarts per minute. For each restart, a member is killed and starts again {@linkcode CHURN_DOWN_MS}
   * later.
   * @default {0}
   */
  readonly churnPerMinute: number;
  /** Number of user events, each from a random member, spread over the simulation. @default {1} */
  readonly events: number;
}

/** Maximum number of members. The memory of the machine can set a lower limit: see {@linkcode memoryNeeded}. */
export const SIMULATED_NODES_MAX = 10_000;
/** Time from the start of the simulation until members are killed. */
export const KILL_AT_MS = 2_000;
/** Time from the start of the simulation until the first user event. */
export const EVENT_AT_MS = 1_000;
/** How long a restarting member stays down. */
export const CHURN_DOWN_MS = 10_000;
/**
 * Returns the maximum number of members that restart: half of the members that are neither killed nor slow. The other
 * half stays up so that it can be measured.
 */
export function churnableMembers({ nodes, kill, slow }: Pick<Scenario, "nodes" | "kill" | "slow">): number {
  return Math.floor((nodes - kill - slow) / 2);
}

/**
 * Estimates how much memory a simulation needs. Identical member records are shared between members. After a failure,
 * however, each member keeps its own record of the failed member, and these records dominate memory use.
 *
 * The sizes were measured with 400 to 2 000 members.
 * @returns the bytes on the heap after a garbage collection, and the maximum for the whole process.
 */
export function memoryNeeded(scenario: Scenario): { heapBytes: number; machineBytes: number } {
  const { nodes, kill, slow, churnPerMinute, durationMs, partitionRatio } = scenario;
  const restarting = Math.min(churnableMembers(scenario), churnPerMinute * durationMs / 60_000);
  const separated = 2 * partitionRatio * (1 - partitionRatio) * nodes;
  const failing = Math.min(nodes, kill + slow + restarting + separated);
  const heapBytes = nodes * (50_000 + 20 * nodes + 1_000 * failing);
  return { heapBytes, machineBytes: 200e6 + 3 * heapBytes };
}

const EVENTS_MAX = 1_000;
/** Maximum number of restarts per minute. */
const CHURN_MAX = 6_000;
const DURATION_MS_MIN = 5_000;
const DURATION_MS_MAX = 24 * 60 * 60 * 1_000;

const DEFAULTS: Omit<Scenario, "partitionMs"> = Object.freeze({
  nodes: 100,
  profile: "lan",
  seed: 1,
  durationMs: 60_000,
  lossRatio: 0,
  duplicateRatio: 0,
  reorderRatio: 0,
  latencyMs: 0.25,
  jitterMs: 0.5,
  partitionRatio: 0,
  slow: 0,
  slowBlockedMs: 4_000,
  slowRunningMs: 1_000,
  kill: 1,
  churnPerMinute: 0,
  events: 1,
});

/** Merges `overrides` with the defaults. @throws {OptionError} if a value is not valid. */
export function resolveScenario(overrides: Partial<Scenario>): Scenario {
  const durationMs = overrides.durationMs ?? DEFAULTS.durationMs;
  const scenario = { ...DEFAULTS, partitionMs: durationMs / 2, ...overrides };
  const { nodes, kill, slow } = scenario;
  checkWhole(scenario, "nodes", 2, SIMULATED_NODES_MAX);
  checkWhole(scenario, "seed", -(2 ** 31), 2 ** 32 - 1);
  checkWhole(scenario, "kill", 0, nodes - 1);
  checkWhole(scenario, "slow", 0, nodes - 1);
  checkWhole(scenario, "churnPerMinute", 0, CHURN_MAX);
  checkWhole(scenario, "events", 0, EVENTS_MAX);
  if (kill + slow >= nodes) {
    throw new OptionError("kill", "at least one member must be neither killed nor slow");
  }
  const churnMax = Math.floor(churnableMembers(scenario) * 60_000 / CHURN_DOWN_MS);
  if (scenario.churnPerMinute > churnMax) {
    const text =
      `${scenario.churnPerMinute} per minute is too many for a cluster of this size. The maximum is ${churnMax}`;
    throw new OptionError("churnPerMinute", text);
  }
  if (!Object.hasOwn(PROFILES, scenario.profile)) {
    throw new OptionError("profile", `${scenario.profile} is not one of lan, wan or local`);
  }
  for (const field of ["lossRatio", "duplicateRatio", "reorderRatio"] as const) {
    checkWithin(scenario, field, 0, 1, "between 0 and 1 (or 0% and 100%)");
  }
  checkWithin(scenario, "partitionRatio", 0, 0.5, "between 0 and 0.5 (or 0% and 50%)");
  checkWithin(scenario, "durationMs", DURATION_MS_MIN, DURATION_MS_MAX, "between 5s and 24h");
  checkWithin(scenario, "partitionMs", 0, DURATION_MS_MAX, "between 0s and 24h");
  for (const field of ["latencyMs", "jitterMs"] as const) {
    checkWithin(scenario, field, 0, 60_000, "between 0s and 1m");
  }
  for (const field of ["slowBlockedMs", "slowRunningMs"] as const) {
    checkWithin(scenario, field, 1, 600_000, "between 1ms and 10m");
  }
  return scenario;
}

type NumberField = { [K in keyof Scenario]: Scenario[K] extends number ? K : never }[keyof Scenario];

function checkWhole(scenario: Scenario, field: NumberField, least: number, most: number): void {
  const value = scenario[field];
  if (Number.isInteger(value) && value >= least && value <= most) return;
  throw new OptionError(field, `${value} is not a whole number between ${least} and ${most}`);
}

function checkWithin(
  scenario: Scenario,
  field: NumberField,
  least: number,
  most: number,
  words: string,
): void {
  const value = scenario[field];
  if (value >= least && value <= most) return;
  const text = field.endsWith("Ms") ? formatGoDuration(value) : String(value);
  throw new OptionError(field, `${text} is not ${words}`);
}
