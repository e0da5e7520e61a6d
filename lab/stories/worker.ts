/** A worker that runs seeds of the truth checker. It answers each message with one message. */
import { answerTasks } from "../worker_pool.ts";
import type { Delay } from "./checker.ts";
import { runTruth, type TruthReport } from "./run.ts";
import type { StoryName } from "./stories.ts";

export interface TruthTask {
  readonly seed: number;
  /** The stories to tell. If undefined, all of them. */
  readonly only: readonly StoryName[] | undefined;
}

export interface TruthOutcome {
  readonly seed: number;
  readonly size: number;
  readonly faults: TruthReport["faults"];
  readonly delays: readonly Delay[];
  readonly stories: number;
  readonly reports: number;
  readonly virtualMs: number;
}

function runTask({ seed, only }: TruthTask): TruthOutcome {
  const { plan, faults, delays, stories, reports, virtualMs } = runTruth(seed, { only });
  const told = [...stories.values()].reduce((sum, times) => sum + times, 0);
  return { seed, size: plan.size, faults, delays, stories: told, reports, virtualMs };
}

answerTasks(runTask);
