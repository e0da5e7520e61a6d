/** A worker that runs seeds of the campaign. It receives one message for each seed, and answers with one message. */
import { answerTasks } from "../lab/worker_pool.ts";
import { RunError, runSeed } from "./run.ts";
import { replayArguments, shrinkFailure } from "./shrink.ts";
import type { PlanOverrides } from "./plan.ts";
import { CORPUS } from "./corpus.ts";

/** One seed to run. */
export interface SeedTask {
  readonly seed: number;
  readonly overrides: PlanOverrides;
}

/** The result of one seed. */
export interface SeedOutcome {
  readonly seed: number;
  /** Undefined when the run broke no rule. */
  readonly failure:
    | { readonly text: string; readonly replay: string; readonly isVacuous: boolean }
    | undefined;
  readonly hash: string;
  readonly counts: readonly (readonly [string, number])[];
  readonly agreementRatio: number;
  readonly checks: number;
  readonly virtualMs: number;
}

/** Runs one seed. Without `overrides`, a failure is made smaller. With `overrides`, the run is not changed. */
export function runTask({ seed, overrides }: SeedTask, corpus = CORPUS): SeedOutcome {
  try {
    const { hash, counts, agreementRatio, checks, virtualMs } = runSeed(seed, overrides, corpus);
    return { seed, failure: undefined, hash, counts: [...counts], agreementRatio, checks, virtualMs };
  } catch (error) {
    if (!(error instanceof RunError)) throw error;
    return {
      seed,
      failure: describe(seed, overrides, error, corpus),
      hash: "",
      counts: [],
      agreementRatio: 0,
      checks: 0,
      virtualMs: 0,
    };
  }
}

function describe(
  seed: number,
  overrides: PlanOverrides,
  first: RunError,
  corpus: readonly Uint8Array[],
): SeedOutcome["failure"] {
  const isReplay = Object.values(overrides).some((value) => value !== undefined);
  const shrunk = first.isVacuous || isReplay
    ? { overrides, error: first }
    : shrinkFailure(seed, overrides, corpus, first);
  const { plan, message } = shrunk.error;
  const what = `${plan.size} members, ${plan.chaosMs} ms, faults: ${plan.faults.join(", ")}`;
  return {
    text: `seed ${seed} (${what}):\n${message}`,
    replay: replayArguments(seed, shrunk.overrides),
    isVacuous: first.isVacuous,
  };
}

answerTasks((task: SeedTask) => runTask(task));
