/**
 * Stores all the event logs that a node knows of, and enforces size limits and expiry. Also maintains the digests
 * (hashes) that members use to compare their logs.
 */
import { readU32, writeU32 } from "../../base/bytes.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { BUCKETS_MAX, type Summary } from "./log_messages.ts";
import { countWhile, type LoggedEvent, SenderLog, weightOf } from "./sender_log.ts";
import type { Moment } from "./verdict.ts";

const HOUR_MS = 60 * 60 * 1_000;
/**
 * How long a node stores an event, and how long it keeps requesting a missing one. Events that are still in Serf's
 * recent event buffer do not expire.
 */
export const KEEP_MS: number = HOUR_MS;
/** A log stays "active" for this long after its last event. Ping acks carry a hash of the active logs. */
export const ACTIVE_MS: number = 24 * HOUR_MS;
/**
 * How long a log stays "listed" after its last event. Members ignore unlisted logs when they compare logs. A log also
 * stays listed while its last event is in Serf's recent event buffer.
 */
const LISTED_MS = 72 * HOUR_MS;
/** The memory limit for all stored events. */
const BYTES_MAX = 16 * 1024 * 1024;
/**
 * The maximum number of logs. When the store is full, the least recently active logs are evicted. Logs never expire by
 * age, so that an incorrect clock cannot erase the record of delivered events.
 */
export const LOGS_MAX = 16_384;
/** The fraction of the capacity to free when a limit is exceeded. Freeing in bulk makes evictions less frequent. */
const FREED_PART = 1 / 32;
/** The minimum and maximum interval between expiry sweeps. */
const SWEEP_MS_MIN = 1_000;
const SWEEP_MS_MAX = 60_000;
const LOGS_PER_BUCKET = 4;

export interface StoreListener {
  /** Called before undelivered events are evicted. The listener must deliver them. */
  onCrowded(log: SenderLog): void;
  /**
   * Called after a log is evicted.
   * @param last the send time of the last known event in the log.
   */
  onForgotten(last: Moment): void;
}

export class LogStore {
  /** The logs with missing events. */
  readonly lacking = new Set<SenderLog>();
  readonly #engine: SerfEngine;
  readonly #listener: StoreListener;
  // All known logs, keyed by ID. At most LOGS_MAX entries.
  readonly #logs = new Map<number, SenderLog>();
  /** Maps each log to its hash. Contains only the logs that this node compares with other members. */
  readonly #listed = new Map<SenderLog, number>();
  readonly #timer = new Timer(() => this.#sweep());
  #digest = 0;
  #listedDigest = 0;
  #bytes = 0;

  constructor(engine: SerfEngine, listener: StoreListener) {
    this.#engine = engine;
    this.#listener = listener;
  }

  /** An unsigned hash of the highest event number in each active log. */
  get digest(): number {
    return this.#digest >>> 0;
  }

  get listedDigest(): number {
    return this.#listedDigest >>> 0;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get size(): number {
    return this.#logs.size;
  }

  all(): Iterable<SenderLog> {
    return this.#logs.values();
  }

  get(id: number): SenderLog | undefined {
    return this.#logs.get(id);
  }

  /** True if the summary shows that the other member knows about the same events as this node. */
  isLevelWith({ digest, listedDigest }: Summary): boolean {
    return listedDigest === undefined ? digest === this.digest : listedDigest === this.listedDigest;
  }

  /**
   * Returns a log, creating it if necessary. Call {@linkcode update} after every change to the log.
   * @param last the send time of the last known event in the log.
   */
  open(id: number, last: Moment): SenderLog {
    const known = this.#logs.get(id);
    if (known !== undefined) return known;
    if (this.#logs.size >= LOGS_MAX) this.#forgetIdlest();
    const log = new SenderLog(id, last);
    this.#logs.set(id, log);
    if (!this.#timer.armed) this.#engine.clock.arm(this.#timer, SWEEP_MS_MAX);
    return log;
  }

  /** Stores an event that is missing from the log. @returns false if the log rejected it. */
  add(log: SenderLog, event: LoggedEvent, nowMs: number): boolean {
    if (this.#bytes > BYTES_MAX) this.#cutLargest();
    const isAdded = log.add(event, nowMs);
    if (isAdded) this.#bytes += weightOf(event);
    this.update(log, nowMs);
    return isAdded;
  }

  update(log: SenderLog, nowMs: number): void {
    if (log.gaps.length > 0) this.lacking.add(log);
    else this.lacking.delete(log);
    const idleMs = log.head > 0 ? nowMs - log.last.atMs : Infinity;
    this.#list(log, idleMs < LISTED_MS || log.head > 0 && this.#isInRing(log.last), idleMs < ACTIVE_MS);
  }

  /**
   * Splits the logs into a bounded number of buckets and returns a digest for each. Two members can compare these
   * digests to narrow down which logs differ.
   */
  buckets(count = Math.min(BUCKETS_MAX, 1 + Math.floor(this.#listed.size / LOGS_PER_BUCKET))): Uint8Array {
    const buckets = new Uint8Array(4 * count);
    for (const [{ id }, hash] of this.#listed) {
      const at = 4 * (id % count);
      writeU32(buckets, at, readU32(buckets, at) ^ hash);
    }
    return buckets;
  }

  /**
   * Compares this node's bucket hashes with another member's, and returns the logs in the buckets that differ. Returns
   * at most `countMax` logs, keeping each bucket's logs together where possible.
   */
  differing(theirs: Uint8Array, countMax: number): SenderLog[] {
    const count = Math.min(BUCKETS_MAX, theirs.length >>> 2);
    if (count === 0) return [];
    const ours = this.buckets(count);
    const logs = [...this.#listed.keys()].filter(({ id }) =>
      readU32(ours, 4 * (id % count)) !== readU32(theirs, 4 * (id % count))
    );
    if (logs.length <= countMax) return logs;
    const first = this.#engine.random.below(count);
    const rank = ({ id }: SenderLog) => (id % count + first) % count;
    return logs.sort((a, b) => rank(a) - rank(b)).slice(0, countMax);
  }

  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #list(log: SenderLog, isListed: boolean, isActive: boolean): void {
    const before = this.#listed.get(log) ?? 0;
    const hash = isListed ? hashOf(log) : 0;
    this.#listedDigest ^= before ^ hash;
    this.#digest ^= (log.isActive ? before : 0) ^ (isActive ? hash : 0);
    log.isActive = isActive;
    if (isListed) this.#listed.set(log, hash);
    else this.#listed.delete(log);
  }

  #isInRing({ lTime }: Moment): boolean {
    const { eventClock, options } = this.#engine;
    return eventClock.age(lTime) < options.eventBuffer;
  }

  #drop(log: SenderLog, count: number): void {
    if (count === 0) return;
    if (log.firstWaiting < count) this.#listener.onCrowded(log);
    this.#bytes -= log.bytes;
    log.drop(count);
    this.#bytes += log.bytes;
  }

  /**
   * Frees memory by dropping the oldest events from the largest logs. This prevents one busy sender from evicting the
   * events of all other senders.
   */
  #cutLargest(): void {
    let excess = this.#bytes - BYTES_MAX * (1 - FREED_PART);
    for (const log of [...this.#logs.values()].sort((a, b) => b.bytes - a.bytes)) {
      let count = 0;
      while (excess > 0 && count < log.events.length / 2) excess -= weightOf(log.events[count++]!);
      this.#drop(log, count);
    }
  }

  #forgetIdlest(): void {
    const logs = [...this.#logs.values()].sort((a, b) => a.last.atMs - b.last.atMs);
    for (const log of logs.slice(0, LOGS_MAX * FREED_PART)) this.#forget(log);
  }

  #forget(log: SenderLog): void {
    this.#drop(log, log.events.length);
    this.#list(log, false, false);
    this.lacking.delete(log);
    this.#logs.delete(log.id);
    this.#listener.onForgotten(log.last);
  }

  #sweep(): void {
    const { clock } = this.#engine;
    const nowMs = clock.nowMs();
    let delayMs = SWEEP_MS_MAX;
    for (const log of this.#logs.values()) {
      const idleMs = nowMs - log.last.atMs;
      this.#expire(log, nowMs);
      // Sweep again as soon as this log becomes inactive. All members should remove the log from their digests at the
      // same time, because mismatched digests trigger needless comparisons.
      if (idleMs < ACTIVE_MS) delayMs = Math.min(delayMs, ACTIVE_MS - idleMs);
    }
    if (this.#logs.size > 0) clock.arm(this.#timer, Math.max(SWEEP_MS_MIN, delayMs));
  }

  #expire(log: SenderLog, nowMs: number): void {
    while (log.gaps[0]?.isReported && nowMs - log.gaps[0].dueMs >= KEEP_MS) {
      log.skip(log.gaps[0].to, log.last);
    }
    this.update(log, nowMs);
    const isOld = (event: LoggedEvent) => nowMs - event.atMs >= KEEP_MS && !this.#isInRing(event);
    this.#drop(log, countWhile(log.events, isOld));
  }
}

function hashOf({ id, head }: SenderLog): number {
  return mix(mix(mix(id >>> 0) ^ (id / 2 ** 32)) ^ head);
}

/** The MurmurHash3 finalizer. */
function mix(value: number): number {
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return value ^ (value >>> 16);
}
