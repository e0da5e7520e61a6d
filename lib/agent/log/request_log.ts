/** Logs the events and queries that clients send, using the same wording as HashiCorp's agent. */
import { goQuote } from "../../base/go_text.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, LogLevel } from "../../base/ports.ts";
import { decodeText } from "../../wire/text.ts";
import type { AgentLogger } from "./agent_logger.ts";

/** Log rate limit: the burst size and the average number of lines per second. */
const LINES_BURST = 1_000;
const LINES_PER_SECOND = 10;
/** Requests up to this size are kept in memory and formatted only when the log line is read. */
const KEPT_BYTES_MAX = 1024;

/**
 * Logs client requests at debug level.
 *
 * Formatting a binary payload for the log takes several times as long as sending the payload. When debug logging is
 * off, these lines go unread unless someone runs `serf monitor`. This class therefore saves time in two ways:
 * - Logging is rate-limited.
 * - Short payloads are formatted only when someone reads the line.
 */
export class RequestLog {
  readonly #logger: AgentLogger;
  readonly #limited: LogLimiter;

  constructor(clock: Clock, logger: AgentLogger) {
    this.#logger = logger;
    this.#limited = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND, { thinsOut: true });
  }

  onEvent(name: string, payload: Uint8Array | null, coalesce: boolean): void {
    this.#write(`user event send: ${name}. Coalesced: ${coalesce}`, payload);
  }

  onQuery(name: string, payload: Uint8Array | null): void {
    this.#write(`query send: ${name}`, payload);
  }

  #write(what: string, payload: Uint8Array | null): void {
    const level = LogLevel.debug;
    const length = what.length + (payload?.length ?? 0);
    if (this.#logger.level <= level) return this.#logger.log(level, lineOf(what, payload));
    if (!this.#limited.admits(level)) return;
    if (length > KEPT_BYTES_MAX) return this.#limited.log(level, lineOf(what, payload));
    const note = this.#limited.charge(level, 1);
    const copy = payload && new Uint8Array(payload);
    this.#logger.logLazily(level, () => lineOf(what, copy) + note);
  }
}

function lineOf(what: string, payload: Uint8Array | null): string {
  const quoted = goQuote(payload === null ? "" : decodeText(payload, 0, payload.length));
  return `agent: Requesting ${what}. Payload: ${quoted}`;
}
