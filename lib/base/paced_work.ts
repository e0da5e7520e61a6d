/** Runs long tasks one at a time, pausing between them so that packets and small requests can be handled. */
import type { Clock } from "./ports.ts";
import { Timer } from "./timer_heap.ts";

interface Task {
  run(): void;
  refuse(): void;
}

/** Runs tasks in order. A task starts synchronously in {@linkcode run}, unless another is waiting or has just run. */
export class PacedWork {
  readonly #clock: Pick<Clock, "nowMs" | "arm">;
  readonly #pauseMs: (workedMs: number) => number;
  readonly #waitingMax: number;
  readonly #waiting: Task[] = []; // At most `#waitingMax` entries.
  readonly #pauseEnd = new Timer(() => this.#runWaiting());
  #isBusy = false;
  /** How long the tasks since the last pause took. */
  #workedMs = 0;

  /**
   * @param pauseMs returns the length of the pause after tasks that took `workedMs` in total; 0 for no pause yet.
   * @param waitingMax the maximum number of waiting tasks. If there are more, the one that has waited longest is refused.
   */
  constructor(
    clock: Pick<Clock, "nowMs" | "arm">,
    pauseMs: (workedMs: number) => number,
    waitingMax = Infinity,
  ) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
    this.#waitingMax = waitingMax;
  }

  /** Calls either `run` or `refuse`, once. They must not throw. */
  run(run: () => void, refuse: () => void = () => {}): void {
    this.#waiting.push({ run, refuse });
    if (!this.#isBusy) this.#runWaiting();
    else if (this.#waiting.length > this.#waitingMax) this.#waiting.shift()!.refuse();
  }

  #runWaiting(): void {
    this.#isBusy = true;
    for (let task = this.#waiting.shift(); task !== undefined; task = this.#waiting.shift()) {
      const startMs = this.#clock.nowMs();
      task.run();
      this.#workedMs += this.#clock.nowMs() - startMs;
      const pauseMs = this.#pauseMs(this.#workedMs);
      if (pauseMs === 0) continue;
      this.#workedMs = 0;
      return this.#clock.arm(this.#pauseEnd, pauseMs);
    }
    this.#isBusy = false;
  }
}
