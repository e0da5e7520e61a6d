/**
 * A ring buffer of recent user events. It deduplicates events that have no sequence number, and supplies the events
 * sent in a push/pull. See protocol.md D.4.
 */
import { bytesEqual, NO_BYTES } from "../../base/bytes.ts";
import { type Metric, type MetricsSink, NO_METRICS, prefixing } from "../../base/metrics.ts";
import { Slab } from "../../base/slab.ts";
import type { LamportClock, LamportTime } from "../lamport/lamport_clock.ts";
import { LamportRing, type RingRefusal, type RingSlot } from "../lamport/lamport_ring.ts";
import type { EventNumber } from "./event_messages.ts";

/** Extra information stored for an event that has a sequence number in its sender's event log. */
export interface Logged {
  /** The event's position in the log. Undefined if a push/pull did not include it. */
  readonly id: EventNumber | undefined;
  /**
   * The time until which a push/pull reports the event as `inLog`, in monotonic milliseconds. Undefined if the
   * event arrived only in a push/pull and is therefore not in an event log.
   */
  readonly untilMs: number | undefined;
}

export interface StoredEvent {
  readonly name: string;
  /** A copy of the received payload. null is equivalent to an empty payload. */
  readonly payload: Uint8Array | null;
  /** The event's log details, or undefined if the event has no sequence number. */
  readonly logged?: Logged;
}

/**
 * The result of recording an event. Only `new` events are delivered. `full` means that the buffer cannot accept any
 * more events with that Lamport time.
 */
export type EventVerdict = RingRefusal | "new" | "duplicate" | "full";

/** Maximum number of events per Lamport time. Nodes that send concurrently may pick the same Lamport time. */
const EVENTS_PER_TIME_MAX = 4096;
/**
 * Maximum total size of the buffered events, in bytes. The events and the member list must fit in one push/pull, which
 * is limited to 8 MiB after compression. Compression can expand 2 MiB of random payloads to 3 MiB. That still leaves 5
 * MiB for the member list.
 */
const RING_BYTES_MAX = 2 * 1024 * 1024;
/** Sentinel that marks a slot whose events were evicted to free up space. */
const DROPPED: StoredEvent[] = [];
/** The maximum number of events to search linearly for a duplicate. Above this number, a Set is faster. */
const COMPARED_MAX = 32;
/** Payloads up to this size are converted to strings with a simple loop. TextDecoder is faster for larger ones. */
const LOOP_BYTES_MAX = 64;
/** Maps each byte value to a distinct character. */
const ONE_TO_ONE = new TextDecoder("windows-1252");
/** Estimated memory overhead per event, in bytes, excluding its name and payload. */
const EVENT_OVERHEAD_BYTES = 64;
/** Short payloads are packed into shared buffers of this size. */
const CHUNK_BYTES = 4096;

/** Remembers recent user events. An event is identified by its Lamport time, name and payload. */
export class EventBuffer {
  // At most EVENTS_PER_TIME_MAX events per slot, and RING_BYTES_MAX bytes in total.
  readonly #ring: LamportRing<StoredEvent>;
  readonly #clock: LamportClock;
  readonly #metrics: MetricsSink;
  readonly #recorded: Metric;
  readonly #metricName = prefixing("serf.events.");
  readonly #slab = new Slab(CHUNK_BYTES);
  #bytes = 0;
  /**
   * Deduplication keys (name plus payload), kept only for Lamport times with more than {@linkcode COMPARED_MAX} events.
   */
  readonly #identities = new Map<LamportTime, Set<string>>();

  /** @param size how many Lamport times the buffer covers. Older events are ignored. */
  constructor(clock: LamportClock, size: number, metrics: MetricsSink = NO_METRICS) {
    this.#clock = clock;
    this.#metrics = metrics;
    this.#recorded = metrics.named("counter", "serf.events");
    this.#ring = new LamportRing(clock, size, (slot) => this.#onDropped(slot));
  }

  /** The buffered events, grouped by Lamport time. An unused slot is undefined. */
  get slots(): readonly (RingSlot<StoredEvent> | undefined)[] {
    return this.#ring.slots;
  }

  /**
   * Adds an event to the buffer if it is new.
   * @param payload the event's payload. The bytes are copied, so the caller can reuse them.
   */
  record(lTime: LamportTime, name: string, payload: Uint8Array | null, logged?: Logged): EventVerdict {
    const slot = this.#ring.open(lTime);
    if (typeof slot === "string") return slot;
    if (slot.entries.length >= EVENTS_PER_TIME_MAX || slot.entries === DROPPED) return "full";
    const isFirst = slot.entries.length === 0;
    if (!isFirst && this.#isKnown(slot, name, payload)) return "duplicate";
    this.#bytes += weightOf(name, payload);
    const copy = this.copy(payload);
    const event = logged === undefined ? { name, payload: copy } : { name, payload: copy, logged };
    // Most slots hold a single event. Using `[event]` saves memory, because push() on an empty array reserves space for
    // 17 elements.
    if (isFirst) slot.entries = [event];
    else slot.entries.push(event);
    this.#identities.get(lTime)?.add(identityOf(name, payload));
    if (this.#bytes > RING_BYTES_MAX) this.#makeRoom();
    return "new";
  }

  /** Counts a new event in the metrics. */
  count(name: string): void {
    this.#recorded.record(1);
    this.#metrics.counter(this.#metricName(name), 1);
  }

  has(lTime: LamportTime, name: string, payload: Uint8Array | null): boolean {
    const slot = this.#ring.find(lTime);
    return slot !== undefined && this.#isKnown(slot, name, payload);
  }

  /** Returns a copy of the payload that event receivers can safely keep. */
  copy(payload: Uint8Array | null): Uint8Array | null {
    return payload === null ? null : this.#slab.copy(payload);
  }

  #isKnown(slot: RingSlot<StoredEvent>, name: string, payload: Uint8Array | null): boolean {
    const { lTime, entries } = slot;
    if (entries.length <= COMPARED_MAX) {
      return entries.some((known) => known.name === name && isSamePayload(known.payload, payload));
    }
    let identities = this.#identities.get(lTime);
    if (identities === undefined) {
      identities = new Set(entries.map((known) => identityOf(known.name, known.payload)));
      this.#identities.set(lTime, identities);
    }
    return identities.has(identityOf(name, payload));
  }

  /**
   * Evicts slots, oldest first, until the buffer is within its size limit. Only slots that exceed their fair share of
   * the buffer are evicted, so large events cannot push out small ones.
   *
   * An evicted slot can no longer detect duplicates, so it rejects every event as `full`. Otherwise, duplicates would
   * be redelivered and rebroadcast forever.
   */
  #makeRoom(): void {
    const { slots } = this.#ring;
    const share = RING_BYTES_MAX / slots.length;
    const large = slots.filter((slot) => slot !== undefined && bytesOf(slot) > share) as RingSlot<
      StoredEvent
    >[];
    large.sort((a, b) => this.#clock.compare(a.lTime, b.lTime));
    for (const slot of large) {
      if (this.#bytes <= RING_BYTES_MAX) return;
      this.#onDropped(slot);
      slot.entries = DROPPED;
    }
  }

  #onDropped(slot: RingSlot<StoredEvent>): void {
    if (this.#identities.size > 0) this.#identities.delete(slot.lTime);
    this.#bytes -= bytesOf(slot);
  }
}

function bytesOf(slot: RingSlot<StoredEvent>): number {
  return slot.entries.reduce((bytes, { name, payload }) => bytes + weightOf(name, payload), 0);
}

/** Estimates an event's size in bytes. Each character of `name` takes at most three bytes in UTF-8. */
function weightOf(name: string, payload: Uint8Array | null): number {
  return EVENT_OVERHEAD_BYTES + 3 * name.length + (payload?.length ?? 0);
}

/** Combines the name and payload into a collision-free deduplication key. */
function identityOf(name: string, payload: Uint8Array | null): string {
  let identity = `${name.length} ${name}`;
  if (payload === null) return identity;
  if (payload.length > LOOP_BYTES_MAX) return identity + ONE_TO_ONE.decode(payload);
  for (const byte of payload) identity += String.fromCharCode(byte);
  return identity;
}

function isSamePayload(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return bytesEqual(a ?? NO_BYTES, b ?? NO_BYTES);
}
