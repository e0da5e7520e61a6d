/** A Lamport clock. Serf uses three: one each for join/leave messages, user events and queries. See protocol.md D.1. */

/** A Lamport time: an unsigned 64-bit integer, as on the wire. */
export type LamportTime = bigint;

/**
 * The threshold for detecting wraparound from 2^64-1 to 0. If two Lamport times are further apart than this, the
 * smaller one counts as later. The threshold is high so that {@linkcode LamportClock.witness} accepts large jumps.
 */
const DISTANCE_MAX = 2n ** 64n - 2n ** 32n;
const TIME_MAX = 2n ** 64n - 1n;

/** Returns `time` + 1, wrapping around to 0 after 2^64-1. */
export function nextTime(time: LamportTime): LamportTime {
  return time === TIME_MAX ? 0n : time + 1n;
}

/** True if `a` is later than `b`, allowing for wraparound. */
export function isAfter(a: LamportTime, b: LamportTime): boolean {
  return a > b ? a - b <= DISTANCE_MAX : b - a > DISTANCE_MAX;
}

/**
 * A logical clock that counts messages. Its value is the next unused Lamport time.
 *
 * The clock wraps around to 0 after 2^64-1, and a forged message can push every clock in the cluster to that point.
 * Always compare times with {@linkcode isLater} rather than `>`.
 */
export class LamportClock {
  #time: LamportTime = 0n;
  #refusals = 0;
  /** Called after {@linkcode time} has changed. */
  onAdvanced: (() => void) | undefined = undefined;

  /** The next unused time, which the local node's next message will carry. */
  get time(): LamportTime {
    return this.#time;
  }

  /** Number of Lamport times rejected by {@linkcode witness}. */
  get refusals(): number {
    return this.#refusals;
  }

  /** Advances the clock by one. @returns the new time. */
  increment(): LamportTime {
    this.#time = nextTime(this.#time);
    this.onAdvanced?.();
    return this.#time;
  }

  /**
   * Advances the clock past a message's Lamport time. Large jumps, up to {@linkcode DISTANCE_MAX}, are deliberately
   * allowed. Rejecting them could leave the clock so far behind that peers would drop this node's messages as too old.
   * @returns false if `time` is from before the clock wrapped around to 0. The caller must then drop the message.
   */
  witness(time: LamportTime): boolean {
    if (this.isUnused(time)) {
      this.#time = nextTime(time);
      this.onAdvanced?.();
      return true;
    }
    if (time < this.#time) return true;
    this.#refusals++;
    return false;
  }

  /** True if `time` is at or ahead of the clock, meaning that {@linkcode witness} would advance the clock. */
  isUnused(time: LamportTime): boolean {
    return time === this.#time || isAfter(time, this.#time);
  }

  /** Returns how far `time` is behind the last used Lamport time (the clock's value minus 1). */
  age(time: LamportTime): bigint {
    return time < this.#time ? this.#time - 1n - time : TIME_MAX - (time - this.#time);
  }

  /** Returns true if `a` is later than `b`. Both must be earlier than the clock's current time. */
  isLater(a: LamportTime, b: LamportTime): boolean {
    return a !== b && this.age(a) < this.age(b);
  }

  /** Comparator that sorts times from earliest to latest. Both must be earlier than the clock's current time. */
  compare(a: LamportTime, b: LamportTime): number {
    return Number(this.age(b) - this.age(a));
  }
}
