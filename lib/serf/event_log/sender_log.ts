/** Stores the user events from one sender and tracks which are missing. A sender starts a new log on every restart. */
import { assert } from "../../base/assert.ts";
import { Slab } from "../../base/slab.ts";
import { isBefore, type Moment, type Numbered } from "./verdict.ts";

/** The maximum time that missing events can delay the delivery of later ones. */
export const GAP_WAIT_MS = 5_000;
/** The maximum number of gaps in a log. An event that would create another gap is rejected and fetched later. */
const GAPS_MAX = 64;
/** The memory overhead per stored event, in bytes, on top of its message. */
const EVENT_OVERHEAD_BYTES = 200;
/** Once a log holds this many events, new messages are packed into shared buffers. */
const SHARING_MIN = 16;
const CHUNK_BYTES = 4096;

/** A stored event. `atMs` is its estimated send time, which does not account for network delay. */
export interface LoggedEvent extends Moment {
  readonly number: number;
  /** The user event in its gossip encoding, including the type byte. */
  readonly message: Uint8Array;
  /** True if this node sent the event or received it by gossip. */
  isGossiped: boolean;
  /** False until the event is delivered. */
  isDone: boolean;
}

/** A range of events, `from` through `to`, that are known to exist but have not arrived. */
export interface Gap {
  from: number;
  to: number;
  /** When to report the gap if it has not been filled. */
  dueMs: number;
  /** True if the events were reported as missed. This node keeps requesting them, but no longer waits for them. */
  isReported: boolean;
}

/**
 * The events from one sender. Each event number from 1 to {@linkcode head} is in one of three states:
 * ```
 * in a gap --add--> waiting --take--> done        in a gap --skip--> done
 * ```
 */
export class SenderLog {
  /** The highest sequence number known to exist in this log, even if that event has not arrived yet. */
  head = 0;
  /**
   * The sequence number of the last event sent before two clusters merged. A member that reads this log for the first
   * time starts with the next event.
   */
  mergePoint = 0;
  /** The lowest event number that this node has accepted. All later events must be delivered too. */
  first = Infinity;
  /** True if the log has recent events. Only active logs are included in the hash that is sent with ping acks. */
  isActive = false;
  /** The estimated memory used by the stored events. */
  bytes = 0;
  /** A member that probably has some of the missing events, and should be asked first. */
  source: string | undefined = undefined;
  /** The sender's name, cached after the first successful lookup. */
  sender: string | undefined = undefined;
  /** The name that identified the sender the last time that missed events were reported. */
  reportedAs: string | undefined = undefined;
  /** The ranges of missing events, in ascending order. At most {@linkcode GAPS_MAX} entries. */
  readonly gaps: Gap[] = [];
  /** The stored events, sorted by number. `LogStore` limits their total size. */
  readonly events: LoggedEvent[] = [];
  /** The index of the first undelivered event in {@linkcode events}, or `events.length` if there is none. */
  firstWaiting = 0;
  /**
   * A reference point for estimating the age of events that are not stored. Events 1 through `#base` were sent at or
   * before `#baseMoment`.
   */
  #base = 0;
  #baseMoment: Moment;
  #slab: Slab | undefined = undefined;

  /** @param last the send time of the newest known event ({@linkcode head}). */
  constructor(readonly id: number, public last: Moment) {
    this.#baseMoment = last;
  }

  /** True if this node knows where in the log to start delivering, because event 1 was either received or skipped. */
  get isAnchored(): boolean {
    return this.head > 0 && this.gaps[0]?.from !== 1;
  }

  /** The sequence number of the newest event that was reported as missed and is still missing, or 0 if none. */
  get reported(): number {
    return this.gaps.findLast(({ isReported }) => isReported)?.to ?? 0;
  }

  /** The next event to deliver, or undefined if none is ready. */
  get next(): LoggedEvent | undefined {
    const event = this.events[this.firstWaiting];
    if (event === undefined || this.gaps.length === 0) return event;
    return this.gaps.some((gap) => !gap.isReported && gap.from < event.number) ? undefined : event;
  }

  /** Marks {@linkcode next} as delivered. */
  take(): void {
    this.events[this.firstWaiting]!.isDone = true;
    // If this event arrived late, the ones after it may already have been delivered.
    while (this.events[this.firstWaiting]?.isDone) this.firstWaiting++;
  }

  lacks(number: number): boolean {
    return number > this.head || this.gapOf(number) !== undefined;
  }

  placeOf(number: number): Numbered["place"] {
    if (!this.lacks(number)) return "done";
    return number > this.first ? "follows" : number <= this.mergePoint ? "beforeMerge" : "first";
  }

  gapOf(number: number): Gap | undefined {
    return this.gaps.find(({ from, to }) => from <= number && number <= to);
  }

  find(number: number): LoggedEvent | undefined {
    const event = this.events[this.indexOf(number)];
    return event?.number === number ? event : undefined;
  }

  /** The index of the first entry in {@linkcode events} whose number is at least `number`. */
  indexOf(number: number): number {
    const { events } = this;
    const isNewest = number > (events.at(-1)?.number ?? 0);
    return isNewest ? events.length : countWhile(events, (event) => event.number < number);
  }

  /**
   * Records that events up to `number` exist, and marks the newly discovered ones as missing.
   * @param sent the send time of event `number`.
   */
  raise(number: number, sent: Moment, nowMs: number): void {
    if (number <= this.head) return;
    const last = this.gaps.at(-1);
    if (last?.to === this.head && !last.isReported) last.to = number;
    else if (this.#hasRoomForGap()) {
      this.gaps.push({ from: this.head + 1, to: number, dueMs: nowMs + GAP_WAIT_MS, isReported: false });
    } else return;
    this.#setHead(number, sent);
  }

  /** Copies a message for storage. Large logs use shared buffers, which saves time and memory. */
  copy(message: Uint8Array): Uint8Array {
    if (this.events.length < SHARING_MIN) return new Uint8Array(message);
    this.#slab ??= new Slab(CHUNK_BYTES);
    return this.#slab.copy(message);
  }

  /** Stores an event that the log {@linkcode lacks}. @returns false if that would create too many gaps. */
  add(event: LoggedEvent, nowMs: number): boolean {
    const { number } = event;
    if (number === this.head + 1) {
      this.#setHead(number, event);
    } else {
      this.raise(number, event, nowMs);
      if (!this.#fill(number, nowMs)) return false;
    }
    const index = this.indexOf(number);
    if (index === this.events.length) this.events.push(event);
    else this.events.splice(index, 0, event);
    this.firstWaiting = Math.min(this.firstWaiting, index);
    this.first = Math.min(this.first, number);
    this.bytes += weightOf(event);
    return true;
  }

  /**
   * Marks the missing events up to `number` as done without delivering them.
   * @param sent the latest moment at which they could have been sent.
   */
  skip(number: number, sent: Moment): void {
    while (this.gaps.length > 0 && this.gaps[0]!.to <= number) this.gaps.shift();
    const first = this.gaps[0];
    if (first !== undefined) first.from = Math.max(first.from, number + 1);
    this.#setBase(number, sent);
  }

  /** Removes the first `count` stored events, which must all have been delivered. */
  drop(count: number): void {
    for (const event of this.events.splice(0, count)) {
      this.firstWaiting--;
      this.bytes -= weightOf(event);
      this.#setBase(event.number, event);
    }
    if (this.events.length < SHARING_MIN) this.#slab = undefined;
    assert(this.firstWaiting >= 0, "a waiting event was dropped");
  }

  /** The sequence number of the last event known to have been sent before `moment`, or 0 if there is none. */
  lastBefore(moment: Moment): number {
    if (isBefore(this.last, moment)) return this.head;
    const stored = this.events[countWhile(this.events, (event) => isBefore(event, moment)) - 1];
    return Math.max(stored?.number ?? 0, isBefore(this.#baseMoment, moment) ? this.#base : 0);
  }

  /** The ranges of delivered or skipped events, as a flat list `[from, to, from, to, ...]`. */
  doneRanges(): number[] {
    const waiting = this.events.slice(this.firstWaiting).filter(({ isDone }) => !isDone)
      .map(({ number }) => ({ from: number, to: number }));
    const ranges: number[] = [];
    let next = 1;
    for (const { from, to } of [...this.gaps, ...waiting].sort((a, b) => a.from - b.from)) {
      if (from > next) ranges.push(next, from - 1);
      next = to + 1;
    }
    if (next <= this.head) ranges.push(next, this.head);
    return ranges;
  }

  /**
   * Restores the {@linkcode doneRanges} saved before a restart. Gaps between the ranges are marked as already reported.
   * @param reported the highest event number that was reported as missed before the restart.
   */
  restore(ranges: readonly number[], reported: number, nowMs: number): void {
    for (let i = 0; i < ranges.length; i += 2) this.#restore(ranges[i]!, ranges[i + 1]!, nowMs);
    if (reported > this.head) this.#restore(reported + 1, reported, nowMs);
  }

  #restore(from: number, to: number, nowMs: number): void {
    const isNew = from > this.head + 1;
    const gaps = this.gaps.splice(0);
    if (isNew) gaps.push({ from: this.head + 1, to: from - 1, dueMs: nowMs, isReported: true });
    for (const gap of gaps.slice(-GAPS_MAX)) {
      if (gap.from < from) this.gaps.push({ ...gap, to: Math.min(gap.to, from - 1) });
      if (gap.to > to) this.gaps.push({ ...gap, from: Math.max(gap.from, to + 1) });
    }
    this.#base = Math.max(this.head, to);
    this.head = this.#base;
    this.#baseMoment = this.last;
  }

  #setHead(number: number, { atMs, lTime }: Moment): void {
    this.head = number;
    this.last = { atMs: Math.max(this.last.atMs, atMs), lTime };
  }

  #setBase(number: number, sent: Moment): void {
    if (number <= this.#base) return;
    this.#base = number;
    this.#baseMoment = { atMs: sent.atMs, lTime: sent.lTime };
  }

  /** Removes an event number from its gap. @returns false if it is not in a gap, or the gap cannot be split. */
  #fill(number: number, nowMs: number): boolean {
    const gap = this.gapOf(number);
    if (gap === undefined) return false;
    const isInside = gap.from < number && number < gap.to;
    if (isInside && !(this.#hasRoomForGap() && this.gaps.includes(gap))) return false;
    // If this gap is at the end of the log, no events have been waiting behind it so far. The new event may be the
    // first to wait, so restart the gap's timeout.
    if (gap.to === this.head && !gap.isReported) gap.dueMs = nowMs + GAP_WAIT_MS;
    const index = this.gaps.indexOf(gap);
    if (isInside) this.gaps.splice(index + 1, 0, { ...gap, from: number + 1 });
    if (gap.from === number) gap.from++;
    else gap.to = number - 1;
    if (gap.from > gap.to) this.gaps.splice(index, 1);
    return true;
  }

  /**
   * Returns true if there is room for another gap. To keep stale gaps from blocking the log, a full list drops its
   * oldest gap once more than half of the gaps have been reported.
   */
  #hasRoomForGap(): boolean {
    const { gaps } = this;
    if (gaps.length >= GAPS_MAX && gaps[0]!.isReported && gaps[GAPS_MAX / 2]!.isReported) gaps.shift();
    return gaps.length < GAPS_MAX;
  }
}

export function weightOf({ message }: LoggedEvent): number {
  return EVENT_OVERHEAD_BYTES + message.length;
}

/** Counts the matching events by binary search. All matching events must be at the start of the array. */
export function countWhile(events: readonly LoggedEvent[], matches: (event: LoggedEvent) => boolean): number {
  let low = 0;
  let high = events.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (matches(events[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
