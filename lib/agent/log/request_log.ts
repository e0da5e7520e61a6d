/** Logs the events and queries that clients send, with the words of HashiCorp's agent. */
import { goQuote } from "../../base/go_text.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, LogLevel } from "../../base/ports.ts";
import { decodeText } from "../../wire/text.ts";
import type { AgentLogger } from "./agent_logger.ts";

/** The maximum number of lines: in a short time, and per second on average. */
const LINES_BURST = 1_000;
const LINES_PER_SECOND = 10;

/**
 * Quoting a binary payload takes several times as long as sending it. So the rate is limited, unless the level of the
 * log shows these lines.
 */
export class RequestLog {
  readonly #logger: AgentLogger;
  readonly #limited: LogLimiter;

  constructor(clock: Clock, logger: AgentLogger) {
    this.#logger = logger;
    this.#limited = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
  }

  onEvent(name: string, payload: Uint8Array | null, coalesce: boolean): void {
    this.#write(`user event send: ${name}. Coalesced: ${coalesce}`, payload);
  }

  onQuery(name: string, payload: Uint8Array | null): void {
    this.#write(`query send: ${name}`, payload);
  }

  #write(what: string, payload: Uint8Array | null): void {
    const isShown = this.#logger.level <= LogLevel.debug;
    if (!isShown && !this.#limited.admits(LogLevel.debug)) return;
    const quoted = goQuote(payload === null ? "" : decodeText(payload, 0, payload.length));
    (isShown ? this.#logger : this.#limited).log(
      LogLevel.debug,
      `agent: Requesting ${what}. Payload: ${quoted}`,
    );
  }
}
