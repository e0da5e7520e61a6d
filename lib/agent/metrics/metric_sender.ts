/** Sends metrics to statsd or statsite in batches of lines. See interfaces.md 8. */
import { Buffer } from "node:buffer";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { errorText } from "../../base/error_text.ts";
import { encodeText } from "../../wire/text.ts";

/** The time for which metrics are collected before they are sent together. */
const FLUSH_MS = 100;
/** The time between a failure and the next attempt to connect. */
const RETRY_MS = 5_000;
/** The maximum number of metrics that wait for the connection or for the next batch. Further ones are dropped. */
const LINES_MAX = 4_096;

// deno-lint-ignore no-control-regex
const UNFIT = /[: |\x00-\x1f\x7f]/g;

/** The type of a value: counter, gauge or sample. */
export type MetricType = "c" | "g" | "ms";

/**
 * Returns a line such as `serf-agent.memberlist.udp.sent:150.000000|c`, with its line end.
 * @param name the full name. `:`, `|`, spaces and control characters become `_`, because peers choose the names of
 *   events.
 */
export function metricLine(name: string, value: number, type: MetricType): string {
  return `${name.replace(UNFIT, "_")}:${value.toFixed(6)}|${type}\n`;
}

/** A connection to statsd or statsite. */
export interface MetricTarget {
  /** True if the connection is lost. */
  readonly isBroken: boolean;
  /** Sends lines. Losses are not reported. @param bytes complete lines. The caller must not change `bytes` later. */
  send(bytes: Uint8Array): void;
  /** Returns immediately. The connection is closed later, when all queued lines have been sent. */
  close(): void;
}

/** How to connect to statsd or statsite. */
export interface MetricTargetOptions {
  /** The name of the server in the log, such as `statsd at 10.0.0.1:8125`. */
  readonly name: string;
  /** The maximum number of bytes in one call of {@linkcode MetricTarget.send}. A longer line is sent alone. */
  readonly pieceBytesMax: number;
  /** Connects. @throws {Error} with the reason if the connection fails. */
  open(): Promise<MetricTarget>;
}

/**
 * Sends metrics to one server. The states:
 * ```
 * resting --line--> opening --connected--> open --connection lost--> resting
 * opening --failed--> resting
 * any state --stop--> stopped
 * ```
 * After a failure or a lost connection, lines are dropped for RETRY_MS.
 */
export class MetricSender {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #options: MetricTargetOptions;
  readonly #timer = new Timer(() => this.#flush());
  // The lines of the next batch, at most LINES_MAX. Further lines are dropped.
  #lines: string[] = [];
  #state: "resting" | "opening" | "open" | "stopped" = "resting";
  #target: MetricTarget | undefined;
  #retryMs = -Infinity;
  /** True after a failure was logged. Further failures are not logged until a connection succeeds. */
  #isFailing = false;

  constructor(clock: Clock, logger: Logger, options: MetricTargetOptions) {
    this.#clock = clock;
    this.#logger = logger;
    this.#options = options;
  }

  /** Adds a line to the next batch, and connects if there is no connection. @param line with its line end. */
  write(line: string): void {
    if (this.#state === "stopped" || this.#lines.length >= LINES_MAX) return;
    if (this.#state === "resting") {
      if (this.#clock.nowMs() < this.#retryMs) return;
      void this.#open();
    }
    this.#lines.push(line);
    if (this.#state === "open") this.#armFlush();
  }

  /** Sends the waiting lines if there is a connection, and stops. Idempotent. */
  stop(): void {
    if (this.#state === "open") this.#flush();
    this.#state = "stopped";
    this.#lines = [];
    this.#clock.disarm(this.#timer);
    this.#target?.close();
    this.#target = undefined;
  }

  async #open(): Promise<void> {
    this.#state = "opening";
    try {
      const target = await this.#options.open();
      if (this.#isStopped()) return target.close();
      this.#target = target;
      this.#state = "open";
      this.#isFailing = false;
      if (this.#lines.length > 0) this.#armFlush();
    } catch (error) {
      if (!this.#isStopped()) this.#fail(errorText(error));
    }
  }

  /** A method, because TypeScript assumes that `#state` does not change during an `await`. */
  #isStopped(): boolean {
    return this.#state === "stopped";
  }

  #fail(cause: string): void {
    this.#target?.close();
    this.#target = undefined;
    this.#state = "resting";
    this.#lines = [];
    this.#retryMs = this.#clock.nowMs() + RETRY_MS;
    if (this.#isFailing) return;
    this.#isFailing = true;
    this.#logger.log(LogLevel.warn, `agent: Metrics cannot be sent to ${this.#options.name}: ${cause}`);
  }

  #armFlush(): void {
    if (!this.#timer.armed) this.#clock.arm(this.#timer, FLUSH_MS);
  }

  #flush(): void {
    const target = this.#target!;
    if (target.isBroken) return this.#fail("the connection broke");
    const lines = this.#lines;
    this.#lines = [];
    // The length is counted in bytes, because one character can take several bytes.
    let piece: Uint8Array[] = [];
    let length = 0;
    for (const line of lines) {
      const bytes = encodeText(line);
      if (length > 0 && length + bytes.length > this.#options.pieceBytesMax) {
        target.send(Buffer.concat(piece));
        [piece, length] = [[], 0];
      }
      piece.push(bytes);
      length += bytes.length;
    }
    if (length > 0) target.send(Buffer.concat(piece));
  }
}
