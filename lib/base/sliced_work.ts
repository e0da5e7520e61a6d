/** Runs long computations in short time slices, so that timers and packets can be handled in between. */
import type { Clock } from "./ports.ts";
import { Timer } from "./timer_heap.ts";

/** The time that a computation runs without a pause. It pauses at the first `yield` after this time. */
const SLICE_MS = 4;

/** A computation that can pause at each `yield`. A step of {@linkcode SlicedWork} must take much less than 1 ms. */
export type Steps<T = void> = Generator<undefined, T>;

export function runToEnd<T>(steps: Steps<T>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

interface Job {
  readonly steps: Steps;
  readonly isUrgent: boolean;
  readonly onDone: () => void;
}

/**
 * Runs long computations in short slices. Urgent computations run first, newest first. The others run round-robin, one
 * slice each. A computation that needs only one slice ends before {@linkcode run} returns. In the simulator, this is
 * true for every computation: virtual time stands still during a computation, so a slice never reaches its time limit.
 *
 * This class does not limit the number of computations. The callers of {@linkcode run} must limit it.
 */
export class SlicedWork {
  readonly #clock: Clock;
  readonly #timer = new Timer(() => this.onTimer());
  readonly #jobs: Job[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs the first part of `steps` now and the rest later.
   * @param onDone called once after the last step. Not called if {@linkcode stop} is called before.
   */
  run(steps: Steps, isUrgent: boolean, onDone: () => void): void {
    this.#runSlice({ steps, isUrgent, onDone });
    this.#armIfPending();
  }

  /** Drops all computations that have not ended. */
  stop(): void {
    this.#jobs.length = 0;
    this.#clock.disarm(this.#timer);
  }

  onTimer(): void {
    const job = this.#jobs.shift();
    try {
      if (job !== undefined) this.#runSlice(job);
    } finally {
      this.#armIfPending();
    }
  }

  #runSlice(job: Job): void {
    const endMs = this.#clock.nowMs() + SLICE_MS;
    while (job.steps.next().done !== true) {
      if (this.#clock.nowMs() < endMs) continue;
      if (job.isUrgent) this.#jobs.unshift(job);
      else this.#jobs.push(job);
      return;
    }
    job.onDone();
  }

  #armIfPending(): void {
    if (this.#jobs.length > 0 && !this.#timer.armed) this.#clock.arm(this.#timer, 0);
  }
}
