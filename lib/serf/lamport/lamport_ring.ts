/**
 * A ring buffer for the messages of the latest Lamport times. The event buffer and the query buffer use it to detect
 * duplicates. See protocol.md D.4, D.5.
 */
import { assert } from "../../base/assert.ts";
import type { LamportClock, LamportTime } from "./lamport_clock.ts";

/** The messages that have the same Lamport time. */
export interface RingSlot<Entry> {
  lTime: LamportTime;
  /** The messages, in order of arrival. The code that uses {@linkcode LamportRing} limits their number. */
  entries: Entry[];
}

/**
 * Why a Lamport time has no slot:
 * - `old`: the time is not one of the `size` latest Lamport times.
 * - `ignored`: {@linkcode LamportRing.ignoreUntil} has excluded the time.
 * - `refused`: the time is from before the clock reached 2^64-1 and started again at 0.
 */
export type RingRefusal = "old" | "ignored" | "refused";

/**
 * Has one slot for each of the `size` latest Lamport times. The slot of a time is `time mod size`, so two of these
 * times never share a slot.
 */
export class LamportRing<Entry> {
  // Always `size` slots.
  readonly #slots: (RingSlot<Entry> | undefined)[];
  readonly #clock: LamportClock;
  readonly #size: bigint;
  readonly #onDropped: (slot: RingSlot<Entry>) => void;
  /** Messages with this Lamport time or an earlier one are ignored. */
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

  /**
   * From now on, ignores messages up to the Lamport time `lTime`. The Lamport clock must have advanced past `lTime`.
   */
  ignoreUntil(lTime: LamportTime): void {
    if (this.#ignoredUntil === undefined || this.#clock.isLater(lTime, this.#ignoredUntil)) {
      this.#ignoredUntil = lTime;
    }
  }

  /** Returns the slot of `lTime`, or undefined if there is none. Unlike {@linkcode open}, changes nothing. */
  find(lTime: LamportTime): RingSlot<Entry> | undefined {
    const slot = this.#slots[this.#indexOf(lTime)];
    return slot?.lTime === lTime ? slot : undefined;
  }

  /**
   * Advances the clock past `lTime`, and returns the slot of `lTime`. If there is no slot yet, creates one or reuses
   * the slot of an older time.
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
