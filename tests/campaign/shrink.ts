/** Makes a failure of the campaign smaller: fewer faults, fewer members, less time. */
import { RunError, runSeed } from "./run.ts";
import { type FaultName, planOf, type PlanOverrides } from "./plan.ts";

/** Limit for the number of runs. */
const ATTEMPTS_MAX = 80;
const SIZE_MIN = 2;
const CHAOS_MIN_MS = 1_000;

/** The smallest failure found. */
export interface ShrunkFailure {
  readonly overrides: PlanOverrides;
  readonly error: RunError;
}

/**
 * Leaves out all faults, members and time that the failure does not need. The error can change, but the smaller run
 * still breaks a rule.
 *
 * @param error the failure of the run with `overrides`.
 */
export function shrinkFailure(
  seed: number,
  overrides: PlanOverrides,
  corpus: readonly Uint8Array[],
  error: RunError,
): ShrunkFailure {
  let best: ShrunkFailure = { overrides, error };
  let attempts = 0;
  const improves = (change: PlanOverrides): boolean => {
    if (attempts++ >= ATTEMPTS_MAX) return false;
    const candidate = { ...best.overrides, ...change };
    const failure = failureOf(seed, candidate, corpus);
    if (failure === undefined) return false;
    best = { overrides: candidate, error: failure };
    return true;
  };
  for (const fault of planOf(seed, overrides).faults) {
    improves({ without: [...best.overrides.without ?? [], fault] as readonly FaultName[] });
  }
  for (let step = 1; step <= 2; step++) {
    const share = 1 / (1 + 1 / step);
    while (attempts < ATTEMPTS_MAX) {
      const { size, chaosMs } = best.error.plan;
      const smaller = Math.max(SIZE_MIN, Math.floor(size * share));
      const shorter = Math.max(CHAOS_MIN_MS, Math.floor(chaosMs * share));
      const isSmaller = smaller < size && improves({ size: smaller });
      const isShorter = shorter < chaosMs && improves({ chaosMs: shorter });
      if (!isSmaller && !isShorter) break;
    }
  }
  return best;
}

/** The options of `deno task campaign` that repeat a run. */
export function replayArguments(seed: number, { size, chaosMs, without }: PlanOverrides): string {
  const options = [`--seed ${seed}`];
  if (size !== undefined) options.push(`--size ${size}`);
  if (chaosMs !== undefined) options.push(`--chaos-ms ${chaosMs}`);
  if (without !== undefined && without.length > 0) options.push(`--without ${without.join(",")}`);
  return options.join(" ");
}

/** @returns the failure of a run; undefined when it broke no rule. */
function failureOf(
  seed: number,
  overrides: PlanOverrides,
  corpus: readonly Uint8Array[],
): RunError | undefined {
  try {
    runSeed(seed, overrides, corpus);
    return undefined;
  } catch (error) {
    if (!(error instanceof RunError)) throw error;
    return error.isVacuous ? undefined : error;
  }
}
