/**
 * The event buffer, or ring. It detects duplicates of the user events without a number, and has the events that a
 * push/pull carries. See protocol.md D.4.
 */
import { bytesEqual, NO_BYTES } from "../../base/bytes.ts";
import { type Metric, type MetricsSink, NO_METRICS, prefixing } from "../../base/metrics.ts";
import { Slab } from "../../base/slab.ts";
import type { LamportClock, LamportTime } from "../lamport/lamport_clock.ts";
import { LamportRing, type RingRefusal, type RingSlot } from "../lamport/lamport_ring.ts";
import type { EventNumber } from "./event_messages.ts";

/** What the ring knows about a numbered event. */
export interface Logged {
  /** Undefined for a copy from a member of version 1.2.0. */
  readonly id: EventNumber | undefined;
  /**
   * Until this time of the monotonic clock, members of version 1.2.0 get the event from a log. Undefined if this node has
   * it only from a push/pull, and not in its log.
   */
  readonly untilMs: number | undefined;
}

export interface StoredEvent {
  readonly name: string;
  /** A copy of the received payload. null means the same as an empty payload. */
  readonly payload: Uint8Array | null;
  /** Undefined for an event without a number. */
  readonly logged?: Logged;
}

/**
 * The result of recording an event. Only events with the result `new` are delivered. The result `full` means that the
 * buffer accepts no more events with the same Lamport time.
 */
export type EventVerdict = RingRefusal | "new" | "duplicate" | "full";

/**
 * Maximum number of events with the same Lamport time. Several nodes that send at the same moment can use the same
 * time.
 */
const EVENTS_PER_TIME_MAX = 4096;
/**
 * Maximum size of all buffered events, in bytes. A push/pull consists of these events and the list of members. The
 * maximum size of a push/pull is 8 MiB after compression. Compression can make random payloads up to 1.5 times as long.
 * So the events take at most 3 MiB, and at least 5 MiB remain for the members.
 */
const RING_BYTES_MAX = 2 * 1024 * 1024;
/** The empty list of a Lamport time after its events were dropped to make room for other events. */
const DROPPED: StoredEvent[] = [];
/**
 * The maximum number of events with one Lamport time that are compared with a new event one by one. If there are more,
 * a set of these events finds duplicates faster.
 */
const COMPARED_MAX = 32;
/**
 * The maximum length of a payload that a loop converts to text, for the set that finds duplicates. For longer payloads,
 * a TextDecoder is faster.
 */
const LOOP_BYTES_MAX = 64;
/** Converts bytes to text. Different bytes become different characters. */
const ONE_TO_ONE = new TextDecoder("windows-1252");
/** Estimated memory for an event in addition to its name and payload, in bytes. */
const EVENT_OVERHEAD_BYTES = 64;
/** The size of the buffers in which short payloads are stored together. */
const CHUNK_BYTES = 4096;

/**
 * Remembers the latest user events. Two messages are the same event if they have the same Lamport time, name and
 * payload.
 */
export class EventBuffer {
  // At most EVENTS_PER_TIME_MAX events in each slot, and RING_BYTES_MAX bytes in all slots.
  readonly #ring: LamportRing<StoredEvent>;
  readonly #clock: LamportClock;
  readonly #metrics: MetricsSink;
  readonly #recorded: Metric;
  readonly #metricName = prefixing("serf.events.");
  readonly #slab = new Slab(CHUNK_BYTES);
  #bytes = 0;
  /** Each event's name and payload as one text, for Lamport times with more than {@linkcode COMPARED_MAX} events. */
  readonly #identities = new Map<LamportTime, Set<string>>();

  /** @param size the number of Lamport times for which events are remembered. Events with an older time are ignored. */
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
   * @param payload is copied.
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
    // Most Lamport times have only one event. `[event]` takes memory for one element. push() on an empty array would
    // take memory for 17 elements.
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

  /** Returns a copy of the payload, which the receivers of an event can keep. */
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
   * Drops events until the others fit into the buffer. Always drops all events of one Lamport time, and begins with the
   * oldest time. Keeps the events of a Lamport time that uses at most an equal share of the buffer. So a flood of long
   * events cannot displace short ones.
   *
   * Later events with a dropped Lamport time get the result `full`. The buffer cannot recognize a dropped event that
   * arrives again. Without this result, the event would be delivered and passed on again, without end.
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

/** In UTF-8, a character of `name` has at most three bytes. */
function weightOf(name: string, payload: Uint8Array | null): number {
  return EVENT_OVERHEAD_BYTES + 3 * name.length + (payload?.length ?? 0);
}

/** Joins name and payload to one text. Different events have different texts. */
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
