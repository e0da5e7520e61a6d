/** Counts the runs of one script, and measures how long they take. */
import { setNewest } from "../base/newest_entries.ts";
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import type { HandlerReport } from "../report/report.ts";
import type { SerfEvent } from "../serf/events.ts";

/** Maximum number of events whose failures are tracked. A limit is needed because other members choose the names. */
const EVENTS_MAX = 16;
const EVENT_LENGTH_MAX = 128;

/** The start of a script run. `atMs` is monotonic. */
export interface ScriptStart {
  readonly atMs: number;
  /** True for a rollout or a catch-up. */
  readonly isDeployment: boolean;
  /** In filter syntax, such as `user:deploy`. */
  readonly event: string;
}

export class ScriptStats {
  readonly #clock: Clock;
  #runs = 0;
  #failures = 0;
  /** The monotonic end times of the last run and the last failed run, in milliseconds. */
  #endedMs: number | undefined = undefined;
  #failedMs: number | undefined = undefined;
  #lastMs = 0;
  #longestMs = 0;
  #error = "";
  #lastLine = "";
  #wasDeployment = false;
  #lastEvent = "";
  #failedEvent = "";
  /** The events whose last run failed, oldest failure first. */
  readonly #unresolved = new Map<string, { event: string; error: string; atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  startOf(event: SerfEvent, isDeployment = false): ScriptStart {
    return { atMs: this.#clock.nowMs(), isDeployment, event: eventText(event) };
  }

  /**
   * Records the end of a script.
   * @param failure why it failed; "" for success.
   * @param lastLine the last line of its output.
   * @returns how long it ran, in milliseconds.
   */
  onEnd(start: ScriptStart, failure: string, lastLine: string): number {
    this.#runs++;
    this.#endedMs = this.#clock.nowMs();
    this.#lastMs = this.#endedMs - start.atMs;
    this.#wasDeployment = start.isDeployment;
    this.#longestMs = Math.max(this.#longestMs, this.#lastMs);
    const { event } = start;
    this.#lastEvent = event;
    this.#unresolved.delete(event);
    if (failure !== "") {
      setNewest(this.#unresolved, event, { event, error: failure, atMs: this.#endedMs }, EVENTS_MAX);
      this.#failedEvent = event;
      this.#failures++;
      this.#error = failure;
      this.#lastLine = lastLine;
      this.#failedMs = this.#endedMs;
    }
    return this.#lastMs;
  }

  /**
   * @param command the name of the script without arguments.
   * @param waiting the number of events queued for the script.
   * @param oldest the start of the oldest run in progress.
   */
  report(command: string, waiting: number, oldest: ScriptStart | undefined): HandlerReport {
    const unresolved = [...this.#unresolved.values()].at(-1);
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
      event: oldest?.event ?? this.#lastEvent,
      ...(this.#failedEvent !== "" && { failedEvent: this.#failedEvent }),
      ...(unresolved && { unresolved: { ...unresolved, atMs: this.#wallMsAt(unresolved.atMs) } }),
    };
  }

  /** Converts a monotonic time to milliseconds since the Unix epoch. Undefined means never, and becomes 0. */
  #wallMsAt(ms: number | undefined): number {
    return ms === undefined ? 0 : wallMsAt(this.#clock, ms);
  }
}

function eventText(event: SerfEvent): string {
  const isNamed = event.type === "user" || event.type === "query";
  return isNamed ? `${event.type}:${event.name}`.slice(0, EVENT_LENGTH_MAX) : event.type;
}
