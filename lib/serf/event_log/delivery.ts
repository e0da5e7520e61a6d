/** Delivers the user events that are ready: each log in its order, and all together by Lamport time. */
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

/** The pace of deliveries. The queues of RPC streams and of the library hold 512 to 1024 events. */
const BURST = 128;
const PER_SECOND = 20_000;
const PAUSE_MS = 5;
/** The maximum number of logs among which the earliest event is chosen. The others wait their turn. */
const COMPARED_MAX = 256;
/** The maximum number of events without a number that wait. Above it, they are delivered without a pause. */
const PLAIN_MAX = 4096;
/** The maximum number of copies that wait for their numbered twin. */
export const COPIES_MAX = 8192;

export class Delivery {
  /**
   * The events that were delivered from a push/pull, which has no numbers. Each one cancels the delivery of one numbered
   * event with the same content. At most COPIES_MAX entries.
   */
  readonly copies = new Map<string, true>();
  /** Called for each numbered event that is done, before it is passed on. */
  onTaken: (log: SenderLog, number: number) => void = () => {};
  /** Called after an entry of {@linkcode copies} was added or removed. */
  onCopy: (key: string) => void = () => {};
  readonly #engine: SerfEngine;
  readonly #newest: NewestEvents;
  readonly #pace: TokenBucket;
  readonly #timer = new Timer(() => this.#run());
  /** The logs that can have an event to deliver. */
  readonly #logs = new Set<SenderLog>();
  /** The events without a number, the earliest one last. At most PLAIN_MAX. */
  readonly #plain: { event: UserEvent; isCopy: boolean; order: number }[] = [];
  #arrivals = 0;
  #isSorted = true;
  #isAwake = false;

  constructor(engine: SerfEngine, newest: NewestEvents) {
    this.#engine = engine;
    this.#newest = newest;
    this.#pace = new TokenBucket(BURST, PER_SECOND, engine.clock.nowMs());
  }

  /** Delivers the events of a log that are ready, at the end of this turn of the event loop or later. */
  addLog(log: SenderLog): void {
    this.#logs.add(log);
    this.#wake();
  }

  /** Like {@linkcode addLog}, for an event without a number. @param isCopy true if it is from a push/pull. */
  addPlain(event: UserEvent, isCopy: boolean): void {
    this.#plain.push({ event, isCopy, order: this.#arrivals++ });
    this.#isSorted = false;
    if (this.#plain.length >= PLAIN_MAX) this.flush();
    else this.#wake();
  }

  /** Delivers at once what `add` adds. A timer would need a further turn of the event loop. */
  runAfter(add: () => void): void {
    this.#isAwake = true;
    try {
      add();
    } finally {
      this.#isAwake = false;
      this.#run();
    }
  }

  /** Delivers as many events as the pace allows, and the others later. */
  #run(): void {
    const { clock } = this.#engine;
    const nowMs = clock.nowMs();
    while (this.#pace.has(nowMs)) {
      if (!this.#deliverNext()) return clock.disarm(this.#timer);
      this.#pace.take(1);
    }
    // A caller that sends without a pause must not put the timer off again and again.
    if (!this.#timer.armed) clock.arm(this.#timer, PAUSE_MS);
  }

  /** Delivers all events that are ready. */
  flush(): void {
    while (this.#deliverNext()) { /* #deliverNext() delivers */ }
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

  #deliverLogged(log: SenderLog, { number, message }: LoggedEvent): void {
    const { lTime, name, payload, coalesce, id } = decodeUserEvent(message, 1, message.length);
    const isOutdated = coalesce && !this.#newest.onDelivered(name, id!);
    const event: UserEvent = { type: "user", lTime, name, payload, coalesce, id: id!, isOutdated };
    log.take();
    this.onTaken(log, number);
    if (this.copies.size > 0 && this.copies.delete(contentKey(event))) this.onCopy(contentKey(event));
    else this.#engine.deliver(event);
  }
}

function contentKey({ lTime, name, payload }: UserEvent): string {
  return `${lTime} ${slotOf(payload ?? NO_BYTES, hashText(name), 2 ** 31)}`;
}
