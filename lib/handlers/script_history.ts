/** Counts the runs of one script, and measures how long they take. */
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import type { HandlerReport } from "../health/report.ts";

/** When a script was started, in milliseconds of the monotonic clock. */
export interface ScriptStart {
  readonly atMs: number;
  /** True for a roll-out or a catch-up. */
  readonly isDeployment: boolean;
}

export class ScriptHistory {
  readonly #clock: Clock;
  #runs = 0;
  #failures = 0;
  // The start of each running process, oldest first. The option `parallel` of the handler limits their number.
  readonly #running = new Set<ScriptStart>();
  /** When the last run and the last failed run ended, in milliseconds of the monotonic clock. */
  #endedMs: number | undefined = undefined;
  #failedMs: number | undefined = undefined;
  #lastMs = 0;
  #longestMs = 0;
  #error = "";
  #lastLine = "";
  #wasDeployment = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onStart(isDeployment = false): ScriptStart {
    const start = { atMs: this.#clock.nowMs(), isDeployment };
    this.#running.add(start);
    return start;
  }

  /**
   * Records the end of a script.
   * @param failure why it failed; "" for success.
   * @param lastLine the last line of its output.
   * @returns how long it ran, in milliseconds.
   */
  onEnd(start: ScriptStart, failure: string, lastLine: string): number {
    this.#runs++;
    this.#running.delete(start);
    this.#endedMs = this.#clock.nowMs();
    this.#lastMs = this.#endedMs - start.atMs;
    this.#wasDeployment = start.isDeployment;
    this.#longestMs = Math.max(this.#longestMs, this.#lastMs);
    if (failure !== "") {
      this.#failures++;
      this.#error = failure;
      this.#lastLine = lastLine;
      this.#failedMs = this.#endedMs;
    }
    return this.#lastMs;
  }

  /**
   * @param command the name of the script without arguments.
   * @param waiting the number of events that wait for the script.
   */
  report(command: string, waiting: number): HandlerReport {
    const [oldest] = this.#running;
    return {
      command,
      runs: this.#runs,
      failures: this.#failures,
      runningSinceMs: this.#wallMsAt(oldest?.atMs),
      waiting,
      endedAtMs: this.#wallMsAt(this.#endedMs),
      lastMs: this.#lastMs,
      longestMs: this.#longestMs,
      error: this.#error,
      failedAtMs: this.#wallMsAt(this.#failedMs),
      ...(this.#lastLine !== "" && { lastLine: this.#lastLine }),
      ...(oldest?.isDeployment && { isDeployment: true }),
      ...(this.#wasDeployment && { wasDeployment: true }),
    };
  }

  /** Converts a time of the clock to milliseconds since the Unix epoch. Undefined means never, and becomes 0. */
  #wallMsAt(ms: number | undefined): number {
    return ms === undefined ? 0 : wallMsAt(this.#clock, ms);
  }
}
