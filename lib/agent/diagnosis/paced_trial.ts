/**
 * Runs one of the agent's self-tests, such as a dry run of startup. Any member can trigger these tests, so they are
 * rate-limited.
 */
import { faultText } from "../../base/error_text.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";

/**
 * Minimum time from the start of one run to the start of the next. This must stay below 1.8 s, which is how long a
 * diagnosis waits before it collects the result.
 */
const PAUSE_MS = 1_000;
/**
 * `runBriefly` waits for at most PAUSE_MS plus this long. The total must stay below the query timeout, which is only
 * 1.6 s with the `local` profile.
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
  /** The queued run, if any. New requests share it until it starts. */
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

  /** Requests a run, whose result will be in {@linkcode recent}. */
  begin(): void {
    void this.run();
  }

  /** Resolves with the result of a run that begins after this call. */
  run(): Promise<Result> {
    if (this.#waiting !== undefined) return this.#waiting;
    this.#waiting = this.#idle.then(() => this.#runAfterPause());
    this.#idle = this.#waiting.catch((error) => {
      this.#logger.log(LogLevel.error, `agent: A trial for the doctor has failed: ${faultText(error)}`);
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
    // A result's age is measured from `#beganMs`. Drop an expired result now, or the next line would make it look
    // fresh.
    this.#result = this.recent;
    this.#beganMs = this.#clock.nowMs();
    this.#result = await this.#attempt();
    return this.#result;
  }
}
