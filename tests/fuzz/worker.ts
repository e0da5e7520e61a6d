/** A worker of main.ts. It runs one batch of test cases for each message that it receives. */
import { type BatchResult, runBatch } from "./support/fuzz_run.ts";
import { TARGETS } from "./targets/all.ts";
import { answerTasks } from "../lab/worker_pool.ts";

export interface FuzzTask {
  readonly target: string;
  readonly seed: number;
  readonly batch: number;
}

/** The result of a batch of test cases: its statistics, or the text of a failure. */
export interface FuzzOutcome {
  readonly task: FuzzTask;
  readonly result: BatchResult | string;
}

/** Runs a batch of test cases in this thread. */
export async function runTask(task: FuzzTask): Promise<FuzzOutcome> {
  const target = TARGETS.find(({ name }) => name === task.target);
  if (target === undefined) throw new RangeError(`${task.target} is no target`);
  try {
    return { task, result: await runBatch(target, task.seed, task.batch) };
  } catch (error) {
    return { task, result: error instanceof Error ? error.message : String(error) };
  }
}

answerTasks(runTask);
