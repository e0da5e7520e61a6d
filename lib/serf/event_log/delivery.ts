/**
 * Delivers user events locally. Events from the same sender stay in order, and events from different senders are
 * interleaved by Lamport time.
 */
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import { hashText } from "../../base/seeded_random.ts";
import { NO_BYTES, slotOf } from "../../base/bytes.ts";
import { setNewest } from "../../base/newest_entries.ts";
import type { SerfEngine } from "../engine.ts";
import type { UserEvent } from "../events.ts";
import { decodeUserEvent } from "../events/event_messages.ts";
import type { NewestEvents } from "./newest_events.ts";
import type { LoggedEvent, SenderLog } from "./sender_log.ts";

/**
 * The rate limit for delivery. The limit protects the queues of RPC streams and library users, which hold only 512 to
 * 1024 events.
 */
const BURST = 128;
const PER_SECOND = 20_000;
const PAUSE_MS = 5;
/** The maximum number of logs to examine when choosing the next event to deliver. The rest are examined later. */
const COMPARED_MAX = 256;
/**
 * The maximum number of queued events without a sequence number. When the queue fills up, it is flushed regardless of
 * the rate limit.
 */
const PLAIN_MAX = 4096;
/** An event that was sent straight to this node is younger than this. */
const LATE_MS = 100;
/** The maximum number of entries in {@linkcode Delivery.copies}. */
export const COPIES_MAX = 8192;

export class Delivery {
  /**
   * The events that arrived in a push/pull and were delivered, keyed by content. If the same event arrives again
   * through the sender's log, the duplicate is dropped and the entry is removed. The map holds at most COPIES_MAX
   * entries.
   */
  readonly copies = new Map<string, true>();
  /** The delivered events that did not arrive promptly. */
  readonly late = new WeakSet<UserEvent>();
  /** Called when an event is taken from its log, just before it is delivered. */
  onTaken: (log: SenderLog, number: number) => void = () => {};
  /** Called after an entry is added to or removed from {@linkcode copies}. */
  onCopy: (key: string) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #newest: NewestEvents;
  readonly #pace: TokenBucket;
  readonly #timer = new Timer(() => this.#run(), "batch");
  /** Logs that may have an event ready for delivery. */
  readonly #logs = new Set<SenderLog>();
  /** Queued events that have no sequence number, sorted newest first. At most PLAIN_MAX entries. */
  readonly #plain: { event: UserEvent; isCopy: boolean; order: number }[] = [];
  #arrivals = 0;
  #isSorted = true;
  #isAwake = false;

  constructor(engine: SerfEngine, newest: NewestEvents) {
    this.#engine = engine;
    this.#newest = newest;
    this.#pace = new TokenBucket(BURST, PER_SECOND, engine.clock.nowMs());
  }

  /** Schedules a log's pending events to be delivered after this event loop turn, or later if rate-limited. */
  addLog(log: SenderLog): void {
    this.#logs.add(log);
    this.#wake();
  }

  /**
   * Schedules delivery of an event that is not stored in a log.
   * @param isCopy true if the event came from a push/pull.
   */
  addPlain(event: UserEvent, isCopy: boolean): void {
    this.#plain.push({ event, isCopy, order: this.#arrivals++ });
    this.#isSorted = false;
    if (this.#plain.length >= PLAIN_MAX) this.flush();
    else this.#wake();
  }

  /** Calls `add` to queue events, then delivers them immediately instead of waiting for the next event loop turn. */
  runAfter(add: () => void): void {
    this.#isAwake = true;
    try {
      add();
    } finally {
      this.#isAwake = false;
      this.#run();
    }
  }

  /** Delivers as many events as the rate limit allows, and schedules the rest for later. */
  #run(): void {
    const { clock } = this.#engine;
    const nowMs = clock.nowMs();
    while (this.#pace.has(nowMs)) {
      if (!this.#deliverNext()) return clock.disarm(this.#timer);
      this.#pace.take(1);
    }
    // Don't restart a running timer. Otherwise, a steady stream of new events would keep the timer from firing.
    if (!this.#timer.armed) clock.arm(this.#timer, PAUSE_MS);
  }

  /** Delivers all events that are ready. */
  flush(): void {
    while (this.#deliverNext()) { /* the loop condition does the work */ }
    this.#engine.clock.disarm(this.#timer);
  }

  #wake(): void {
    if (!this.#isAwake && !this.#timer.armed) this.#engine.clock.arm(this.#timer, 0);
  }

  /** @returns false if no event is ready. */
  #deliverNext(): boolean {
    const { eventClock } = this.#engine;
    if (!this.#isSorted) {
      this.#plain.sort((a, b) => eventClock.compare(b.event.lTime, a.event.lTime) || b.order - a.order);
    }
    this.#isSorted = true;
    let first: SenderLog | undefined;
    let lTime = this.#plain.at(-1)?.event.lTime;
    let compared = 0;
    for (const log of this.#logs) {
      const { next } = log;
      if (next === undefined) this.#logs.delete(log);
      else if (++compared > COMPARED_MAX) break;
      else if (lTime === undefined || next.lTime < lTime) [first, lTime] = [log, next.lTime];
    }
    if (first !== undefined) this.#deliverLogged(first, first.next!);
    else if (lTime !== undefined) this.#deliverPlain();
    return lTime !== undefined;
  }

  #deliverPlain(): void {
    const { event, isCopy } = this.#plain.pop()!;
    if (isCopy) {
      const key = contentKey(event);
      setNewest(this.copies, key, true, COPIES_MAX);
      this.onCopy(key);
    }
    const { name, id } = event;
    if (!id?.stamp) return this.#engine.deliver(event);
    this.#newest.onHeard(name, id.stamp);
    this.#engine.deliver({ ...event, isOutdated: !this.#newest.onDelivered(name, id) });
  }

  #deliverLogged(log: SenderLog, { number, message, atMs }: LoggedEvent): void {
    const { lTime, name, payload, coalesce, id } = decodeUserEvent(message, 1, message.length);
    const isOutdated = coalesce && !this.#newest.onDelivered(name, id!);
    const event: UserEvent = { type: "user", lTime, name, payload, coalesce, id: id!, isOutdated };
    if (this.#engine.clock.nowMs() - atMs > LATE_MS) this.late.add(event);
    log.take();
    this.onTaken(log, number);
    if (this.copies.size > 0 && this.copies.delete(contentKey(event))) this.onCopy(contentKey(event));
    else this.#engine.deliver(event);
  }
}

function contentKey({ lTime, name, payload }: UserEvent): string {
  return `${lTime} ${slotOf(payload ?? NO_BYTES, hashText(name), 2 ** 31)}`;
}
