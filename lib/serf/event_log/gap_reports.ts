/**
 * Handles user events that are still missing after 5 s. Reports them as missed, counts them by sender, and lets later
 * events be delivered.
 */
import { LogLimiter } from "../../base/log_limiter.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import type { Delivery } from "./delivery.ts";
import type { LogStore } from "./log_store.ts";
import type { Peers } from "./peers.ts";
import { GAP_WAIT_MS, type SenderLog } from "./sender_log.ts";
import type { Floor } from "./floor.ts";

/** The maximum number of senders whose missed events are counted. */
const SENDERS_MAX = 256;
/**
 * The threshold for detecting that the process was paused. If the timer fires at least this late, the node assumes a
 * pause and allows another PAUSE_MS to fetch missing events.
 */
const PAUSE_MS = 500;
/** The rate limit for log messages. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 1;

/** Events from one sender that did not arrive in time. They are still delivered if they arrive later. */
export interface EventGap {
  /** The sender's name, or an empty string if the sender is not in the member list. */
  readonly sender: string;
  readonly log: number;
  readonly count: number;
}

/** Counts the events missed from one sender since this node started. */
export interface MissedEvents {
  readonly missed: number;
  /** How many of the missed events arrived later. */
  readonly late: number;
  /** The last time that events were reported as missed, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

interface Parts {
  readonly store: LogStore;
  readonly floor: Floor;
  readonly peers: Peers;
  readonly delivery: Delivery;
}

/** `EventLog` passes these events on to the agent, and documents them. */
export interface GapListener {
  onGap(gap: EventGap): void;
  onLate(sender: string, count: number): void;
}

export class GapReports {
  /** Missed events, keyed by sender name. The map keeps only the most recently affected senders, up to SENDERS_MAX. */
  readonly missed = new Map<string, MissedEvents>();
  /** Called after gaps in a log are reported. */
  onReported: (log: SenderLog) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #parts: Parts;
  readonly #listener: GapListener;
  readonly #limiter: LogLimiter;
  readonly #timer = new Timer(() => this.#onTimer());
  #isAfterPause = false;

  constructor(engine: SerfEngine, parts: Parts, listener: GapListener) {
    this.#engine = engine;
    this.#parts = parts;
    this.#listener = listener;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /** Starts the report timer. Call this whenever a new gap appears. */
  watch(): void {
    if (!this.#timer.armed) this.#engine.clock.arm(this.#timer, GAP_WAIT_MS);
  }

  /** Reports every gap whose deadline is at or before `untilMs`, so that later events can be delivered. */
  report(log: SenderLog, untilMs: number): void {
    const { floor, delivery } = this.#parts;
    let count = 0;
    for (const gap of log.gaps) {
      if (gap.isReported || gap.dueMs > untilMs) continue;
      gap.isReported = true;
      // Until this node has joined a cluster, events missing from the start of a log are not counted as missed.
      if (gap.from > 1 || floor.isSet) count += gap.to - gap.from + 1;
    }
    delivery.addLog(log);
    if (count > 0) this.#tell(log, count);
  }

  /**
   * Updates the missed-event counts. Call this just before skipping the events up to `number`.
   * @param areMissed true to report the events as missed, because they may have been sent after this node joined.
   */
  onSkipping(log: SenderLog, number: number, areMissed: boolean): void {
    for (const { from, to, isReported } of log.gaps) {
      const count = Math.min(to, number) - from + 1;
      if (count <= 0 || isReported === areMissed) continue;
      if (areMissed) this.#tell(log, count);
      else this.onLate(log, count);
    }
  }

  /**
   * Updates the counts when events that were reported as missed arrive late. Also called if the events turn out to have
   * been sent before this node joined.
   */
  onLate(log: SenderLog, count = 1): void {
    const sender = log.reportedAs;
    const known = sender === undefined ? undefined : this.missed.get(sender);
    if (sender === undefined || known === undefined || known.late === known.missed) return;
    this.#engine.metrics.counter("serf.user_events.late", count);
    this.missed.set(sender, { ...known, late: Math.min(known.missed, known.late + count) });
    this.#listener.onLate(sender, Math.min(count, known.missed - known.late));
    if (known.late + count < known.missed) return;
    this.#limiter.log(LogLevel.info, `serf: All missed user events from ${describe(sender)} have arrived`);
  }

  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #tell(log: SenderLog, count: number): void {
    const { clock, metrics } = this.#engine;
    const sender = this.#parts.peers.senderOf(log);
    log.reportedAs = sender;
    const { missed = 0, late = 0 } = this.missed.get(sender) ?? {};
    setNewest(this.missed, sender, { missed: missed + count, late, atMs: clock.wallMs() }, SENDERS_MAX);
    metrics.counter("serf.user_events.missed", count);
    const what = `${count} user event${count === 1 ? "" : "s"} from ${describe(sender)}`;
    this.#limiter.log(
      LogLevel.warn,
      `serf: Missed ${what}. Missed events will be delivered late if another member still has them`,
    );
    this.onReported(log);
    this.#listener.onGap({ sender, log: log.id, count });
  }

  #onTimer(): void {
    const { clock } = this.#engine;
    const nowMs = Math.max(clock.nowMs(), this.#timer.deadlineMs);
    this.#isAfterPause = !this.#isAfterPause && nowMs - this.#timer.deadlineMs >= PAUSE_MS;
    if (this.#isAfterPause) return clock.arm(this.#timer, PAUSE_MS);
    let nextMs = Infinity;
    for (const log of this.#parts.store.lacking) {
      this.report(log, nowMs);
      for (const { isReported, dueMs } of log.gaps) if (!isReported) nextMs = Math.min(nextMs, dueMs);
    }
    if (nextMs < Infinity) clock.arm(this.#timer, nextMs - nowMs);
  }
}

function describe(sender: string): string {
  return sender === "" ? "an unknown member" : sender;
}
