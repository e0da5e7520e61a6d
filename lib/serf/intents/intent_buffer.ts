/**
 * Buffers join and leave messages ("intents") about unknown nodes, since an intent can arrive before memberlist learns
 * of the node. Only the newest Lamport time is kept for each node. See protocol.md D.3.
 */
import { isTextWithin } from "../../base/byte_text.ts";
import { NAME_BYTES_MAX } from "../../memberlist/state/node_state.ts";
import type { LamportClock, LamportTime } from "../lamport/lamport_clock.ts";

/** Minimum capacity of each of the buffer's two maps. In larger clusters, the capacity equals the member count. */
const GENERATION_MIN = 2_048;

/**
 * Stores messages in two rotating maps, so that no expiry timer is needed. New messages go into `#newer`. When `#newer`
 * fills up or times out, it replaces `#older`. Each message is kept for at least the timeout, unless the buffer
 * overflows.
 */
export class IntentBuffer {
  #newer = new Map<string, LamportTime>();
  #older = new Map<string, LamportTime>();
  /** When `#newer` was created, in monotonic milliseconds. */
  #beganMs = -Infinity;
  readonly #memberClock: LamportClock;
  readonly #memberCount: () => number;
  readonly #timeoutMs: number;

  /** @param memberClock used to compare Lamport times. Advance this clock before adding each message. */
  constructor(memberClock: LamportClock, memberCount: () => number, timeoutMs: number) {
    this.#memberClock = memberClock;
    this.#memberCount = memberCount;
    this.#timeoutMs = timeoutMs;
  }

  get size(): number {
    return this.#newer.size + this.#older.size;
  }

  /** @returns false if the message is no newer than the stored one, or if the node name is too long to be valid. */
  upsert(node: string, lTime: LamportTime, nowMs: number): boolean {
    this.#age(nowMs);
    const known = this.#newer.get(node) ?? this.#older.get(node);
    if (known !== undefined && !this.#memberClock.isLater(lTime, known)) return false;
    if (!isTextWithin(node, NAME_BYTES_MAX)) return false;
    this.#older.delete(node);
    this.#newer.set(node, lTime);
    return true;
  }

  /**
   * Removes a node's buffered message when the node joins, so that the message is applied only once.
   * @returns the message's Lamport time.
   */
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
