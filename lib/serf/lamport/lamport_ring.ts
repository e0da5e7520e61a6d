/**
 * A ring buffer of recent messages, indexed by Lamport time. The event and query buffers use it to detect duplicates.
 * See protocol.md D.4, D.5.
 */
import { assert } from "../../base/assert.ts";
import type { LamportClock, LamportTime } from "./lamport_clock.ts";

/** The messages that have the same Lamport time. */
export interface RingSlot<Entry> {
  lTime: LamportTime;
  /** The messages, in arrival order. Users of {@linkcode LamportRing} are responsible for bounding this list. */
  entries: Entry[];
}

/**
 * The reason why the ring buffer rejected a Lamport time:
 * - `old`: the time is too old to fit in the buffer.
 * - `ignored`: the time was excluded by {@linkcode LamportRing.ignoreUntil}.
 * - `refused`: the time is from before the clock wrapped around from 2^64-1 to 0.
 */
export type RingRefusal = "old" | "ignored" | "refused";

/**
 * Keeps one slot for each of the `size` most recent Lamport times. The slot index is `time mod size`, so times in this
 * range never collide.
 */
export class LamportRing<Entry> {
  // The array's length is fixed at `size`.
  readonly #slots: (RingSlot<Entry> | undefined)[];
  readonly #clock: LamportClock;
  readonly #size: bigint;
  readonly #onDropped: (slot: RingSlot<Entry>) => void;
  /** Messages at or before this Lamport time are ignored. */
  #ignoredUntil: LamportTime | undefined = undefined;

  /**
   * @param size the number of slots.
   * @param onDropped called before a slot is reused for a later time.
   */
  constructor(clock: LamportClock, size: number, onDropped: (slot: RingSlot<Entry>) => void = () => {}) {
    assert(size > 0, "a ring has at least one slot");
    this.#clock = clock;
    this.#size = BigInt(size);
    this.#onDropped = onDropped;
    this.#slots = new Array<RingSlot<Entry> | undefined>(size).fill(undefined);
  }

  /** The messages in the ring, grouped by Lamport time. An unused slot is undefined. */
  get slots(): readonly (RingSlot<Entry> | undefined)[] {
    return this.#slots;
  }

  /** Starts ignoring messages up to and including `lTime`, which must be earlier than the clock's current time. */
  ignoreUntil(lTime: LamportTime): void {
    if (this.#ignoredUntil === undefined || this.#clock.isLater(lTime, this.#ignoredUntil)) {
      this.#ignoredUntil = lTime;
    }
  }

  /** Returns the slot for `lTime`, if any. Unlike {@linkcode open}, this has no side effects. */
  find(lTime: LamportTime): RingSlot<Entry> | undefined {
    const slot = this.#slots[this.#indexOf(lTime)];
    return slot?.lTime === lTime ? slot : undefined;
  }

  /**
   * Advances the clock past `lTime` and returns the slot for that time, creating or recycling a slot if necessary.
   * @returns the slot, or the reason why `lTime` cannot have a slot.
   */
  open(lTime: LamportTime): RingSlot<Entry> | RingRefusal {
    const clock = this.#clock;
    if (!clock.witness(lTime)) return "refused";
    if (clock.age(lTime) >= this.#size) return "old";
    if (this.#isIgnored(lTime)) return "ignored";
    const index = this.#indexOf(lTime);
    const present = this.#slots[index];
    if (present !== undefined && present.lTime === lTime) return present;
    if (present === undefined) {
      this.#slots[index] = { lTime, entries: [] };
      return this.#slots[index];
    }
    this.#onDropped(present);
    present.lTime = lTime;
    present.entries = [];
    return present;
  }

  #isIgnored(lTime: LamportTime): boolean {
    if (this.#ignoredUntil === undefined) return false;
    if (this.#clock.age(this.#ignoredUntil) < this.#size) {
      return !this.#clock.isLater(lTime, this.#ignoredUntil);
    }
    this.#ignoredUntil = undefined;
    return false;
  }

  #indexOf(lTime: LamportTime): number {
    return Number(lTime % this.#size);
  }
}
