/** Ends the wait for missing events after 5 s, and counts them by sender. */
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
/** If the timer is this late, the process was paused. It then gets this time once more, to fetch the events. */
const PAUSE_MS = 500;
/** The maximum burst and rate of log lines. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 1;

/** Events of one sender that have not arrived in time. If they arrive later, they are still delivered. */
export interface EventGap {
  /** The name of the sender; empty if this node does not list it. */
  readonly sender: string;
  readonly log: number;
  readonly count: number;
}

/** The gaps in the events of one sender, since the start of this node. */
export interface MissedEvents {
  readonly missed: number;
  /** How many of the missed events have arrived afterwards. */
  readonly late: number;
  /** The time of the last gap, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

interface Parts {
  readonly store: LogStore;
  readonly floor: Floor;
  readonly peers: Peers;
  readonly delivery: Delivery;
}

export class GapReports {
  /** By the name of the sender. At most SENDERS_MAX entries, those with the latest gaps. */
  readonly missed = new Map<string, MissedEvents>();
  onGap: (gap: EventGap) => void = () => {};
  onCountedLate: (sender: string, count: number) => void = () => {};
  /** Called after gaps of a log were reported. */
  onReported: (log: SenderLog) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #parts: Parts;
  readonly #limiter: LogLimiter;
  readonly #timer = new Timer(() => this.#onTimer());
  #isAfterPause = false;

  constructor(engine: SerfEngine, parts: Parts) {
    this.#engine = engine;
    this.#parts = parts;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /** Call this method when a gap has opened. */
  watch(): void {
    if (!this.#timer.armed) this.#engine.clock.arm(this.#timer, GAP_WAIT_MS);
  }

  /** Reports the gaps of a log that are due by `untilMs`, and lets the events after them go on. */
  report(log: SenderLog, untilMs: number): void {
    const { floor, delivery } = this.#parts;
    let count = 0;
    for (const gap of log.gaps) {
      if (gap.isReported || gap.dueMs > untilMs) continue;
      gap.isReported = true;
      // A node that has joined nobody has not missed the earlier events of a sender.
      if (gap.from > 1 || floor.isSet) count += gap.to - gap.from + 1;
    }
    delivery.addLog(log);
    if (count > 0) this.#tell(log, count);
  }

  /** Call this method before the events up to `number` are skipped. @param areMissed true if they may be owed. */
  onSkipping(log: SenderLog, number: number, areMissed: boolean): void {
    for (const { from, to, isReported } of log.gaps) {
      const count = Math.min(to, number) - from + 1;
      if (count <= 0 || isReported === areMissed) continue;
      if (areMissed) this.#tell(log, count);
      else this.onLate(log, count);
    }
  }

  /** Counts reported events that have arrived after all, or that prove to be from before this node joined. */
  onLate(log: SenderLog, count = 1): void {
    const sender = log.reportedAs;
    const known = sender === undefined ? undefined : this.missed.get(sender);
    if (sender === undefined || known === undefined || known.late === known.missed) return;
    this.#engine.metrics.counter("serf.user_events.late", count);
    this.missed.set(sender, { ...known, late: Math.min(known.missed, known.late + count) });
    this.onCountedLate(sender, Math.min(count, known.missed - known.late));
    if (known.late + count < known.missed) return;
    this.#limiter.log(LogLevel.info, `serf: All missed user events of ${describe(sender)} have arrived`);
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
    const what = `${count} user event${count === 1 ? "" : "s"} of ${describe(sender)}`;
    this.#limiter.log(
      LogLevel.warn,
      `serf: Missed ${what}. Those that another member still has will be delivered late`,
    );
    this.onReported(log);
    this.onGap({ sender, log: log.id, count });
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
