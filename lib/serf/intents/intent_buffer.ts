/**
 * Stores the time of the newest join or leave message ("intent") about each node that is not a member. Such a message
 * can arrive before memberlist knows the node. See protocol.md D.3.
 */
import { isTextWithin } from "../../base/byte_text.ts";
import { NAME_BYTES_MAX } from "../../memberlist/state/node_state.ts";
import type { LamportClock, LamportTime } from "../lamport/lamport_clock.ts";

/** The minimum capacity of a generation. In a larger cluster, it is the number of members. */
const GENERATION_MIN = 2_048;

/**
 * Has two generations of messages. When the newer one is full or has reached the timeout, it replaces the older one. So
 * a message stays at least for the timeout, unless many others arrive, and no timer is needed.
 */
export class IntentBuffer {
  #newer = new Map<string, LamportTime>();
  #older = new Map<string, LamportTime>();
  /** When the newer generation began, in milliseconds of the monotonic clock. */
  #beganMs = -Infinity;
  readonly #memberClock: LamportClock;
  readonly #memberCount: () => number;
  readonly #timeoutMs: number;

  /** @param memberClock must have advanced past the Lamport times of all messages in the buffer. */
  constructor(memberClock: LamportClock, memberCount: () => number, timeoutMs: number) {
    this.#memberClock = memberClock;
    this.#memberCount = memberCount;
    this.#timeoutMs = timeoutMs;
  }

  get size(): number {
    return this.#newer.size + this.#older.size;
  }

  /** @returns false if the stored message about the node is not earlier, or if no member can have such a long name. */
  upsert(node: string, lTime: LamportTime, nowMs: number): boolean {
    this.#age(nowMs);
    const known = this.#newer.get(node) ?? this.#older.get(node);
    if (known !== undefined && !this.#memberClock.isLater(lTime, known)) return false;
    if (!isTextWithin(node, NAME_BYTES_MAX)) return false;
    this.#older.delete(node);
    this.#newer.set(node, lTime);
    return true;
  }

  /** Removes the message about a node that becomes a member, so that it is applied only once. @returns its time. */
  take(node: string, nowMs: number): LamportTime | undefined {
    this.#age(nowMs);
    const lTime = this.#newer.get(node) ?? this.#older.get(node);
    if (!this.#newer.delete(node)) this.#older.delete(node);
    return lTime;
  }

  #age(nowMs: number): void {
    const ageMs = nowMs - this.#beganMs;
    if (ageMs < this.#timeoutMs && this.#newer.size < Math.max(GENERATION_MIN, this.#memberCount())) return;
    this.#older = ageMs < 2 * this.#timeoutMs ? this.#newer : new Map();
    this.#newer = new Map();
    this.#beganMs = nowMs;
  }
}
