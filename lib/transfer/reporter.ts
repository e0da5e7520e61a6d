/** Maintains counters and logs warnings for file transfers. */
import { LogLimiter } from "../base/log_limiter.ts";
import type { MetricsSink } from "../base/metrics.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";

const WARNINGS_BURST = 20;
const WARNINGS_PER_SECOND = 0.2;

export interface FileCounters {
  sentBytes: number;
  receivedBytes: number;
  /** Received pieces that had the wrong hash. */
  rejectedPieces: number;
  /** Stored pieces that were missing or corrupted when they were read. */
  damagedPieces: number;
  /** Requests that were malformed, used the wrong key, or exceeded a limit. */
  refusedRequests: number;
}

const METRICS: Readonly<Record<keyof FileCounters, string>> = {
  sentBytes: "agent.files.sent",
  receivedBytes: "agent.files.received",
  rejectedPieces: "agent.files.rejected",
  damagedPieces: "agent.files.damaged",
  refusedRequests: "agent.files.refused",
};

export class Reporter {
  readonly counters: FileCounters = {
    sentBytes: 0,
    receivedBytes: 0,
    rejectedPieces: 0,
    damagedPieces: 0,
    refusedRequests: 0,
  };
  readonly #log: LogLimiter;
  readonly #metrics: MetricsSink;

  constructor(clock: Clock, logger: Logger, metrics: MetricsSink) {
    this.#log = new LogLimiter(clock, logger, WARNINGS_BURST, WARNINGS_PER_SECOND);
    this.#metrics = metrics;
  }

  count(counter: keyof FileCounters, amount = 1): void {
    this.counters[counter] += amount;
    if (amount > 0) this.#metrics.counter(METRICS[counter], amount);
  }

  /** Logs a rate-limited warning. */
  warn(text: string): void {
    this.#log.log(LogLevel.warn, `agent: ${text}`);
  }
}
