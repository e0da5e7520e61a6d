/** Sends metrics to statsd or statsite in batches of lines. See interfaces.md 8. */
import { Buffer } from "node:buffer";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { errorText } from "../../base/error_text.ts";
import { encodeText } from "../../wire/text.ts";

/** How long to collect metrics before sending them as a batch. */
const FLUSH_MS = 100;
/** Delay before reconnecting after a failure. */
const RETRY_MS = 5_000;
/** Maximum number of metrics to buffer while connecting or between batches. Any more are dropped. */
const LINES_MAX = 4_096;

// deno-lint-ignore no-control-regex
const UNFIT = /[: |\x00-\x1f\x7f]/g;

/** The type of a value: counter, gauge or sample. */
export type MetricType = "c" | "g" | "ms";

/**
 * Returns a line such as `serf-agent.memberlist.udp.sent:150.000000|c`, with a trailing newline.
 * @param name the full metric name. It may include text from a peer, so colons, pipes, spaces and control characters
 *   are replaced with underscores.
 */
export function metricLine(name: string, value: number, type: MetricType): string {
  return `${name.replace(UNFIT, "_")}:${value.toFixed(6)}|${type}\n`;
}

/** A connection to statsd or statsite. */
export interface MetricTarget {
  /** True if the connection is lost. */
  readonly isBroken: boolean;
  /**
   * Sends metric lines. Delivery failures are not reported.
   * @param bytes one or more complete lines. The caller must not modify the buffer afterward.
   */
  send(bytes: Uint8Array): void;
  /** Closes the connection once all queued lines have been sent. Returns without waiting. */
  close(): void;
}

/** How to connect to statsd or statsite. */
export interface MetricTargetOptions {
  /** How log messages refer to the server, such as `statsd at 10.0.0.1:8125`. */
  readonly name: string;
  /** Maximum number of bytes per call to {@linkcode MetricTarget.send}. A line longer than this is sent on its own. */
  readonly pieceBytesMax: number;
  /**
   * Connects to the server.
   * @throws {Error} if the connection fails. The message gives the reason.
   */
  open(): Promise<MetricTarget>;
}

/**
 * Sends metrics to one server. State transitions:
 * ```
 * resting --write--> opening --connected--> open --connection lost--> resting
 * opening --failed--> resting
 * any state --stop--> stopped
 * ```
 * If the connection fails or is lost, the sender drops all new metrics until RETRY_MS has passed.
 */
export class MetricSender {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #options: MetricTargetOptions;
  readonly #timer = new Timer(() => this.#flush());
  // The next batch. Lines beyond LINES_MAX are dropped.
  #lines: string[] = [];
  #state: "resting" | "opening" | "open" | "stopped" = "resting";
  #target: MetricTarget | undefined;
  #retryMs = -Infinity;
  /** True once a failure has been logged. Suppresses repeat warnings until a connection succeeds. */
  #isFailing = false;

  constructor(clock: Clock, logger: Logger, options: MetricTargetOptions) {
    this.#clock = clock;
    this.#logger = logger;
    this.#options = options;
  }

  /** Adds a line to the next batch, connecting first if necessary. `line` must end with a newline. */
  write(line: string): void {
    if (this.#state === "stopped" || this.#lines.length >= LINES_MAX) return;
    if (this.#state === "resting") {
      if (this.#clock.nowMs() < this.#retryMs) return;
      void this.#open();
    }
    this.#lines.push(line);
    if (this.#state === "open") this.#armFlush();
  }

  /** Flushes any buffered lines if connected, then stops. Idempotent. */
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

  /**
   * Returns true if the sender has stopped. An inline check would not compile, because TypeScript assumes that `#state`
   * cannot change during an `await`.
   */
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
    this.#logger.log(LogLevel.warn, `agent: Cannot send metrics to ${this.#options.name}: ${cause}`);
  }

  #armFlush(): void {
    if (!this.#timer.armed) this.#clock.arm(this.#timer, FLUSH_MS);
  }

  #flush(): void {
    const target = this.#target!;
    if (target.isBroken) return this.#fail("the connection was lost");
    const lines = this.#lines;
    this.#lines = [];
    // Encode each line before measuring it, because the size limit is in bytes rather than characters.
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
