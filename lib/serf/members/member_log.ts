/**
 * Logs member events, normally one per line. During a burst, events are collected for one second and grouped by kind.
 * Grouping lets the log name every member, even if 10,000 join simultaneously.
 * ```
 * serf: EventMemberJoin: web-1 10.0.0.1
 * serf: EventMemberJoin: 3 members: web-2, web-3 (12 times), web-4
 * ```
 */
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { LogLimiter, tokensOf } from "../../base/log_limiter.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";

/** Rate limit for single-event log lines. */
const SINGLE_BURST = 1_000;
const SINGLE_PER_SECOND = 2;

/** How long to collect events for a grouped log line. */
const GROUP_MS = 1_000;
/** A grouped log line is written early once it reaches this many characters. */
const GROUP_CHARS_MAX = 4_096;
const SEPARATOR = ", ";
/** Length of a suffix like ` (1000 times)`. */
const COUNT_CHARS = 13;
/**
 * Token bucket settings for log lines that list several members. A line costs one token per 256 characters. The burst
 * size is large enough to log 10,000 joins and 10,000 failures.
 */
const GROUP_BURST = 6_000;
const GROUP_PER_SECOND = 2;

/** Events of the same kind that are waiting to be logged together. */
interface Group {
  /** Event counts by member name. The combined length of the names is bounded by GROUP_CHARS_MAX. */
  readonly counts: Map<string, number>;
  chars: number;
}

export class MemberLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #singles: TokenBucket;
  readonly #limiter: LogLimiter;
  /** The collected events, by kind. At most seven entries, because there are seven kinds. */
  readonly #groups = new Map<string, Group>();
  readonly #timer = new Timer(() => this.flush());

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
    this.#singles = new TokenBucket(SINGLE_BURST, SINGLE_PER_SECOND, clock.nowMs());
    this.#limiter = new LogLimiter(clock, logger, GROUP_BURST, GROUP_PER_SECOND);
  }

  /**
   * Logs an event immediately, or saves it for a grouped line.
   * @param kind the kind of event, such as `EventMemberJoin`.
   * @param host the member's IP address, if it should be logged. Grouped lines omit it.
   */
  log(kind: string, name: string, host?: string): void {
    if (!this.#logger.enabled(LogLevel.info)) return;
    // If earlier events are still waiting to be logged, buffer this event too, so the log stays roughly in order.
    if (this.#groups.size > 0 || !this.#singles.has(this.#clock.nowMs())) return this.#group(kind, name);
    const line = `serf: ${kind}: ${name}${host === undefined ? "" : ` ${host}`}`;
    this.#singles.take(tokensOf(line));
    this.#logger.log(LogLevel.info, line);
  }

  /** Logs the collected events. */
  flush(): void {
    this.#clock.disarm(this.#timer);
    for (const [kind, { counts }] of this.#groups) this.#write(kind, counts);
    this.#groups.clear();
  }

  #group(kind: string, name: string): void {
    if (this.#groups.size === 0) this.#clock.arm(this.#timer, GROUP_MS);
    let group = this.#groups.get(kind);
    if (group === undefined) {
      group = { counts: new Map(), chars: 0 };
      this.#groups.set(kind, group);
    }
    const count = group.counts.get(name) ?? 0;
    group.counts.set(name, count + 1);
    if (count === 0) group.chars += name.length + SEPARATOR.length;
    else if (count === 1) group.chars += COUNT_CHARS;
    if (group.chars < GROUP_CHARS_MAX) return;
    this.#write(kind, group.counts);
    this.#groups.delete(kind);
  }

  #write(kind: string, counts: ReadonlyMap<string, number>): void {
    const names = Array.from(counts, ([name, count]) => count === 1 ? name : `${name} (${count} times)`);
    const head = counts.size === 1 ? "" : `${counts.size} members: `;
    this.#limiter.log(LogLevel.info, `serf: ${kind}: ${head}${names.join(SEPARATOR)}`);
  }
}
