/** The events that one member has sent between two of its starts, as far as this node has them. */
import { assert } from "../../base/assert.ts";
import { Slab } from "../../base/slab.ts";
import { isBefore, type Moment, type Numbered } from "./verdict.ts";

/** The maximum time for which a gap holds back the events after it. */
export const GAP_WAIT_MS = 5_000;
/** The maximum number of gaps in a log. An event that would open a further one is refused, and is fetched later. */
const GAPS_MAX = 64;
/** The memory of a stored event in addition to its message, in bytes. */
const EVENT_OVERHEAD_BYTES = 200;
/** From this number of stored events, a log keeps further ones together, in buffers of CHUNK_BYTES. */
const SHARING_MIN = 16;
const CHUNK_BYTES = 4096;

/** `atMs` is when the event was sent. It is late by the time that the network took. */
export interface LoggedEvent extends Moment {
  readonly number: number;
  /** The user event as gossip carries it, with its type byte. */
  readonly message: Uint8Array;
  /** True if this node has sent the event, or has received it by gossip. */
  isGossiped: boolean;
  /** False while the event waits for its delivery. */
  isDone: boolean;
}

/** The numbers `from` to `to`, which this node knows of and lacks. */
export interface Gap {
  from: number;
  to: number;
  /** When the gap is reported. */
  dueMs: number;
  /** A reported gap holds nothing back, but its events are still wanted. */
  isReported: boolean;
}

/**
 * Each number from 1 to {@linkcode head} is in one of three states:
 * ```
 * in a gap --add--> waiting --take--> done        in a gap --skip--> done
 * ```
 */
export class SenderLog {
  /** The highest number that this node has heard of. */
  head = 0;
  /** The events up to this number were sent before two clusters merged. Members that never had them skip them. */
  mergePoint = 0;
  /** The lowest number that this node has accepted. It is owed all later ones. */
  first = Infinity;
  /** True if the log is in the digest of acks. */
  isActive = false;
  /** The estimated memory of the stored events. */
  bytes = 0;
  /** A member that has announced events which this node lacks. */
  source: string | undefined = undefined;
  /** The name of the sender, once it was looked up. */
  sender: string | undefined = undefined;
  /** The name under which its last gap was reported. */
  reportedAs: string | undefined = undefined;
  /** In ascending order. At most {@linkcode GAPS_MAX}. */
  readonly gaps: Gap[] = [];
  /** The stored events, by number. The store of all logs limits their size. */
  readonly events: LoggedEvent[] = [];
  /** The index in {@linkcode events} of the first event that waits for its delivery. If none waits, the length of the list. */
  firstWaiting = 0;
  /** The events up to this number were sent by the moment `#baseMoment`. This is known without the events themselves. */
  #base = 0;
  #baseMoment: Moment;
  #slab: Slab | undefined = undefined;

  /** @param last when the event with the number {@linkcode head} was sent. */
  constructor(readonly id: number, public last: Moment) {
    this.#baseMoment = last;
  }

  /** False while this node does not know whether the first events of the log were sent before it joined. */
  get isAnchored(): boolean {
    return this.head > 0 && this.gaps[0]?.from !== 1;
  }

  /** The end of the last reported gap; 0 for none. */
  get reported(): number {
    return this.gaps.findLast(({ isReported }) => isReported)?.to ?? 0;
  }

  /** The event that can be delivered now. */
  get next(): LoggedEvent | undefined {
    const event = this.events[this.firstWaiting];
    if (event === undefined || this.gaps.length === 0) return event;
    return this.gaps.some((gap) => !gap.isReported && gap.from < event.number) ? undefined : event;
  }

  /** Records that {@linkcode next} is delivered. */
  take(): void {
    this.events[this.firstWaiting]!.isDone = true;
    // The events after a late one may have been delivered already.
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

  /** The index in {@linkcode events} of the first event that has at least this number. */
  indexOf(number: number): number {
    const { events } = this;
    const isNewest = number > (events.at(-1)?.number ?? 0);
    return isNewest ? events.length : countWhile(events, (event) => event.number < number);
  }

  /** Learns that the log has the event `number`, which was sent at `sent`. */
  raise(number: number, sent: Moment, nowMs: number): void {
    if (number <= this.head) return;
    const last = this.gaps.at(-1);
    if (last?.to === this.head && !last.isReported) last.to = number;
    else if (this.#hasRoomForGap()) {
      this.gaps.push({ from: this.head + 1, to: number, dueMs: nowMs + GAP_WAIT_MS, isReported: false });
    } else return;
    this.#setHead(number, sent);
  }

  /** Copies the message of an event that will be stored. A buffer for each would take more time and memory. */
  copy(message: Uint8Array): Uint8Array {
    if (this.events.length < SHARING_MIN) return new Uint8Array(message);
    this.#slab ??= new Slab(CHUNK_BYTES);
    return this.#slab.copy(message);
  }

  /** Stores an event that the log {@linkcode lacks}. @returns false if the log has too many gaps for it. */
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

  /** Makes the missing events up to `number` done, without a delivery. They were sent by the moment `sent`. */
  skip(number: number, sent: Moment): void {
    while (this.gaps.length > 0 && this.gaps[0]!.to <= number) this.gaps.shift();
    const first = this.gaps[0];
    if (first !== undefined) first.from = Math.max(first.from, number + 1);
    this.#setBase(number, sent);
  }

  /** Removes the first `count` stored events. None of them may be waiting. */
  drop(count: number): void {
    for (const event of this.events.splice(0, count)) {
      this.firstWaiting--;
      this.bytes -= weightOf(event);
      this.#setBase(event.number, event);
    }
    if (this.events.length < SHARING_MIN) this.#slab = undefined;
    assert(this.firstWaiting >= 0, "a waiting event was dropped");
  }

  /** The highest number that was certainly sent before a moment; 0 for none. */
  lastBefore(moment: Moment): number {
    if (isBefore(this.last, moment)) return this.head;
    const stored = this.events[countWhile(this.events, (event) => isBefore(event, moment)) - 1];
    return Math.max(stored?.number ?? 0, isBefore(this.#baseMoment, moment) ? this.#base : 0);
  }

  /** The numbers that are done, as a list `[from, to, from, to, ...]`. */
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

  /** Takes over the {@linkcode doneRanges} of an earlier run. That run has reported the gaps up to them and to `reported`. */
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

  /** Takes a number out of its gap. @returns false if that is not possible. */
  #fill(number: number, nowMs: number): boolean {
    const gap = this.gapOf(number);
    if (gap === undefined) return false;
    const isInside = gap.from < number && number < gap.to;
    if (isInside && !(this.#hasRoomForGap() && this.gaps.includes(gap))) return false;
    // A gap at the end of the log has held nothing back so far.
    if (gap.to === this.head && !gap.isReported) gap.dueMs = nowMs + GAP_WAIT_MS;
    const index = this.gaps.indexOf(gap);
    if (isInside) this.gaps.splice(index + 1, 0, { ...gap, from: number + 1 });
    if (gap.from === number) gap.from++;
    else gap.to = number - 1;
    if (gap.from > gap.to) this.gaps.splice(index, 1);
    return true;
  }

  /** If half of the possible gaps are reported, gives the oldest one up. Otherwise they would block the log. */
  #hasRoomForGap(): boolean {
    const { gaps } = this;
    if (gaps.length >= GAPS_MAX && gaps[0]!.isReported && gaps[GAPS_MAX / 2]!.isReported) gaps.shift();
    return gaps.length < GAPS_MAX;
  }
}

export function weightOf({ message }: LoggedEvent): number {
  return EVENT_OVERHEAD_BYTES + message.length;
}

/** The number of events for which `matches` is true, by binary search. These events must come first. */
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
