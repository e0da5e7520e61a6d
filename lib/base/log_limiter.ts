/** Rate-limits log messages that peers can trigger. */
import { type Clock, type Logger, LogLevel } from "./ports.ts";
import { TokenBucket } from "./token_bucket.ts";

/**
 * The maximum length of a log line. Longer lines are cut, because a peer can send a name of 64 KiB. A correct peer
 * causes lines of at most about 4500 characters.
 */
const LINE_CHARS_MAX = 8192;
const CHARS_PER_TOKEN = 256;

/** How much of the rate limit a log line uses: one token for every 256 characters, rounded up. */
export function tokensOf(line: string): number {
  return Math.ceil(line.length / CHARS_PER_TOKEN);
}

/**
 * A logger with a rate limit. Debug and trace lines have a limit of their own, so they cannot suppress more important
 * lines. The next logged line with the same limit shows how many lines were suppressed.
 */
export class LogLimiter implements Logger {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #details: Bucket;
  readonly #others: Bucket;
  /** The maximum number of suppressed lines that the next logged line is charged for, at one token each. */
  readonly #chargedMax: number;

  /**
   * @param burst the maximum number of lines that can be logged at once; at least 1. A line of more than 256 characters
   *   counts as several lines.
   * @param perSecond the maximum average number of lines per second; greater than 0.
   * @param thinsOut true if suppressed lines also count toward the limit, up to one second's worth. A sustained flood
   *   then produces one line per second. This suits lines that are all alike.
   */
  constructor(clock: Clock, logger: Logger, burst: number, perSecond: number, { thinsOut = false } = {}) {
    this.#chargedMax = thinsOut ? perSecond : 0;
    this.#clock = clock;
    this.#logger = logger;
    this.#details = new Bucket(burst, perSecond, clock.nowMs());
    this.#others = new Bucket(burst, perSecond, clock.nowMs());
  }

  /** The number of suppressed lines that the log does not mention yet. */
  get suppressed(): number {
    return this.#details.suppressed + this.#others.suppressed;
  }

  enabled(level: LogLevel): boolean {
    return this.#logger.enabled(level);
  }

  /**
   * Whether a line can be logged now. Call this method before you build an expensive text. If the rate limit refuses
   * the line, the line counts as suppressed.
   */
  admits(level: LogLevel): boolean {
    return this.#logger.enabled(level) && this.#bucketOf(level).admits(this.#clock.nowMs());
  }

  /** Logs `text` and `lines`, each cut to {@linkcode LINE_CHARS_MAX} characters, or suppresses both. */
  log(level: LogLevel, text: string, lines?: string): void {
    if (!this.admits(level)) return;
    const line = cut(text);
    const more = lines === undefined ? undefined : cut(lines);
    const note = this.charge(level, tokensOf(line) + tokensOf(more ?? ""));
    if (more === undefined) this.#logger.log(level, line + note);
    else this.#logger.log(level, line, more + note);
  }

  /** Takes the tokens for an admitted line. @returns the note about suppressed lines to append to the line. */
  charge(level: LogLevel, tokens: number): string {
    const bucket = this.#bucketOf(level);
    const count = bucket.take(Math.max(tokens, Math.min(bucket.suppressed, this.#chargedMax)));
    return count === 0 ? "" : ` (${count} more lines suppressed)`;
  }

  #bucketOf(level: LogLevel): Bucket {
    return level <= LogLevel.debug ? this.#details : this.#others;
  }
}

function cut(text: string): string {
  return text.length <= LINE_CHARS_MAX ? text : `${text.slice(0, LINE_CHARS_MAX)}...`;
}

/** A token bucket and the number of lines that it suppressed. */
class Bucket {
  suppressed = 0;
  readonly #tokens: TokenBucket;

  constructor(burst: number, perSecond: number, nowMs: number) {
    this.#tokens = new TokenBucket(burst, perSecond, nowMs);
  }

  admits(nowMs: number): boolean {
    if (this.#tokens.has(nowMs)) return true;
    this.suppressed++;
    return false;
  }

  /**
   * Takes tokens for an admitted line.
   * @returns the number of lines that were suppressed since the previous admitted line.
   */
  take(tokens: number): number {
    this.#tokens.take(tokens);
    const count = this.suppressed;
    this.suppressed = 0;
    return count;
  }
}
