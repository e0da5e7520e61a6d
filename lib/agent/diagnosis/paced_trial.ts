/** A test that an agent makes of itself when it is asked. Every member can ask, so the rate is bounded. */
import { faultText } from "../../base/error_text.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";

/** The least time between the starts of two runs. A diagnosis collects the result 1.8 s after its request. */
const PAUSE_MS = 1_000;
/** With the pause, this is less than the 1.6 s that a query has in the profile `local`. */
const BRIEF_MS = 250;
/** A result is reported for as long as a diagnosis can take. */
const VALID_MS = 10_000;

export class PacedTrial<Result> {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #attempt: () => Promise<Result>;
  #beganMs = -Infinity;
  #result: Result | undefined = undefined;
  /** Resolves when all requested runs have ended. */
  #idle: Promise<unknown> = Promise.resolve();
  /** The run that has not begun yet. All further requests share it. */
  #waiting: Promise<Result> | undefined = undefined;

  constructor(clock: Clock, logger: Logger, attempt: () => Promise<Result>) {
    this.#clock = clock;
    this.#logger = logger;
    this.#attempt = attempt;
  }

  /** The result of the last run that has ended, unless it is old. */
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

  /** Like {@linkcode run}, but never rejects, and resolves with {@linkcode recent} if the run is slow. */
  async runBriefly(): Promise<Result | undefined> {
    this.begin();
    await waitAtMost(this.#clock, this.#idle, PAUSE_MS + BRIEF_MS);
    return this.recent;
  }

  async #runAfterPause(): Promise<Result> {
    const pauseMs = this.#beganMs + PAUSE_MS - this.#clock.nowMs();
    if (pauseMs > 0) await sleep(this.#clock, pauseMs);
    this.#waiting = undefined;
    // An old result must not become recent because a run begins.
    this.#result = this.recent;
    this.#beganMs = this.#clock.nowMs();
    this.#result = await this.#attempt();
    return this.#result;
  }
}
