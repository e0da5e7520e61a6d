/**
 * Log lines about member events. Normally each event has its own line. In a burst, all events of one kind within a
 * second share one line. This line has the name of each member once. So the log has all names even if 10,000 members
 * join at the same time.
 *
 * ```
 * serf: EventMemberJoin: web-1 10.0.0.1
 * serf: EventMemberJoin: 3 members: web-2, web-3 (12 times), web-4
 * ```
 */
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { LogLimiter, tokensOf } from "../../base/log_limiter.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";

/** The maximum burst and rate of log lines that contain a single event. */
const SINGLE_BURST = 1_000;
const SINGLE_PER_SECOND = 2;

/** Time for which events are collected for one log line. */
const GROUP_MS = 1_000;
/** The length at which a log line with several events is written early, in characters. */
const GROUP_CHARS_MAX = 4_096;
const SEPARATOR = ", ";
/** Length of a suffix like ` (1000 times)`. */
const COUNT_CHARS = 13;
/**
 * The maximum burst and rate of log lines with several events. The unit is 256 characters: a line of 1,000 characters
 * counts as 4. The burst is enough for 10,000 joins and 10,000 failures.
 */
const GROUP_BURST = 6_000;
const GROUP_PER_SECOND = 2;

/** Events of one kind that are being collected. */
interface Group {
  /** The number of events of each member, by name. All names together have at most GROUP_CHARS_MAX characters. */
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
   * Logs an event, or collects it for a line with several events.
   * @param kind the kind of event, such as `EventMemberJoin`.
   * @param host the IP address of the member, if the log line has one. Lines with collected events omit it.
   */
  log(kind: string, name: string, host?: string): void {
    if (!this.#logger.enabled(LogLevel.info)) return;
    // If other events are already being collected, collect this event too. So the log stays nearly in order.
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
