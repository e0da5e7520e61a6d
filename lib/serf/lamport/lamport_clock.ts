/**
 * Lamport's logical clock. Serf has three: for join and leave messages, for user events and for queries. See
 * protocol.md D.1.
 */

/** A Lamport time: an unsigned integer of 64 bits, as on the wire. */
export type LamportTime = bigint;

/**
 * The maximum difference of two Lamport times at which the larger number is the later time. If they differ by more, the
 * smaller number is the later time, because Lamport times continue at 0 after 2^64-1. The constant is this large,
 * because {@linkcode LamportClock.witness} must accept large jumps.
 */
const DISTANCE_MAX = 2n ** 64n - 2n ** 32n;
const TIME_MAX = 2n ** 64n - 1n;

/** The time after `time`; 0 after 2^64-1. */
export function nextTime(time: LamportTime): LamportTime {
  return time === TIME_MAX ? 0n : time + 1n;
}

/** True if `a` is later than `b`, also if the times have continued at 0 between them. */
export function isAfter(a: LamportTime, b: LamportTime): boolean {
  return a > b ? a - b <= DISTANCE_MAX : b - a > DISTANCE_MAX;
}

/**
 * A clock that counts messages. It shows the first Lamport time that no message has used yet.
 *
 * After 2^64-1 the clock continues at 0. A forged message can bring all clocks of a cluster to this point. So compare
 * times with {@linkcode isLater}, not with `>`.
 */
export class LamportClock {
  #time: LamportTime = 0n;
  #refusals = 0;
  /** Called after {@linkcode time} has changed. */
  onAdvanced: (() => void) | undefined = undefined;

  /** The first unused time. The next message of the local node has this time. */
  get time(): LamportTime {
    return this.#time;
  }

  /** Number of Lamport times that {@linkcode witness} has refused. */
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
   * Advances the clock past `time`, the Lamport time of a message. The clock accepts jumps of up to
   * {@linkcode DISTANCE_MAX}: if the clock stayed behind, the other nodes would drop the messages of this node as too
   * old.
   *
   * @returns true if the clock is now past `time`. After 2^64-1, the clock continues at 0. From then on, this method
   *   returns false for a time from before that. The caller must drop the message with such a time.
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

  /** Returns true if `time` is the clock's time or later. In this case, {@linkcode witness} advances the clock. */
  isUnused(time: LamportTime): boolean {
    return time === this.#time || isAfter(time, this.#time);
  }

  /** Returns the age of `time`: the latest used Lamport time (the clock's time minus 1) minus `time`. */
  age(time: LamportTime): bigint {
    return time < this.#time ? this.#time - 1n - time : TIME_MAX - (time - this.#time);
  }

  /** Returns true if `a` is later than `b`. The clock must have advanced past both times. */
  isLater(a: LamportTime, b: LamportTime): boolean {
    return a !== b && this.age(a) < this.age(b);
  }

  /** Compares two times for `Array.sort`: the earliest comes first. The clock must have advanced past both times. */
  compare(a: LamportTime, b: LamportTime): number {
    return Number(this.age(b) - this.age(a));
  }
}
