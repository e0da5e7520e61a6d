/**
 * Runs one of the agent's self-tests, such as a dry run of the startup sequence. Any member can trigger these tests, so
 * they are rate-limited.
 */
import { faultText } from "../../base/error_text.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";

/**
 * Minimum interval between the start times of two runs. Must be under 1.8 s, because a diagnosis collects the result
 * 1.8 s after requesting a run.
 */
const PAUSE_MS = 1_000;
/**
 * Extra time for a run to finish. The agent calls `runBriefly` before answering a key query, which delays the
 * answer by up to PAUSE_MS + BRIEF_MS. This total must stay below the query's timeout, which is only 1.6 s with the
 * `local` profile.
 */
const BRIEF_MS = 250;
/** How long a result stays valid. This covers the longest possible diagnosis. */
const VALID_MS = 10_000;

export class PacedTrial<Result> {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #attempt: () => Promise<Result>;
  #beganMs = -Infinity;
  #result: Result | undefined = undefined;
  /** Resolves when all requested runs have finished. */
  #idle: Promise<unknown> = Promise.resolve();
  /** The run that is waiting to start, if any. New requests share this run instead of queuing another. */
  #waiting: Promise<Result> | undefined = undefined;

  constructor(clock: Clock, logger: Logger, attempt: () => Promise<Result>) {
    this.#clock = clock;
    this.#logger = logger;
    this.#attempt = attempt;
  }

  /** The result of the last completed run, or undefined if it has expired. */
  get recent(): Result | undefined {
    return this.#clock.nowMs() - this.#beganMs <= VALID_MS ? this.#result : undefined;
  }

  /** Requests a run without waiting for it. Read the result later from {@linkcode recent}. */
  begin(): void {
    void this.run();
  }

  /** Resolves with the result of a run that begins after this call. */
  run(): Promise<Result> {
    if (this.#waiting !== undefined) return this.#waiting;
    this.#waiting = this.#idle.then(() => this.#runAfterPause());
    this.#idle = this.#waiting.catch((error) => {
      this.#logger.log(LogLevel.error, `agent: A diagnostic test failed: ${faultText(error)}`);
    });
    return this.#waiting;
  }

  /** Like {@linkcode run}, but never rejects. If the run is slow, this stops waiting and returns {@linkcode recent}. */
  async runBriefly(): Promise<Result | undefined> {
    this.begin();
    await waitAtMost(this.#clock, this.#idle, PAUSE_MS + BRIEF_MS);
    return this.recent;
  }

  async #runAfterPause(): Promise<Result> {
    const pauseMs = this.#beganMs + PAUSE_MS - this.#clock.nowMs();
    if (pauseMs > 0) await sleep(this.#clock, pauseMs);
    this.#waiting = undefined;
    // Discard an expired result first. Otherwise, updating `#beganMs` would make the result look fresh again.
    this.#result = this.recent;
    this.#beganMs = this.#clock.nowMs();
    this.#result = await this.#attempt();
    return this.#result;
  }
}
