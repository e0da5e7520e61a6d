/** A worker that runs Lifeguard's interval experiment once for each message that it receives. */
import { type IntervalOutcome, type IntervalRun, runInterval } from "../../../tests/lab/paper/interval.ts";
import { answerTasks } from "../../../tests/lab/worker_pool.ts";

export interface IntervalTask {
  /** The name of the configuration. */
  readonly name: string;
  readonly run: IntervalRun;
}

export interface IntervalResult extends IntervalTask {
  readonly outcome: IntervalOutcome;
}

answerTasks((task: IntervalTask): IntervalResult => ({ ...task, outcome: runInterval(task.run) }));
