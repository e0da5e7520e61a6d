/** A worker that runs seeds of the truth checker. It answers each message with one message. */
import { answerTasks } from "../worker_pool.ts";
import { runTruth, type TruthOverrides, type TruthReport } from "./run.ts";

export interface TruthTask extends TruthOverrides {
  readonly seed: number;
}

export type TruthOutcome = Omit<TruthReport, "world">;

function runTask({ seed, ...overrides }: TruthTask): TruthOutcome {
  const { world: _, ...outcome } = runTruth(seed, overrides);
  return outcome;
}

answerTasks(runTask);
