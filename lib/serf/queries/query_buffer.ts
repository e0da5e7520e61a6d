/** Buffers recent queries, so that each one is handled and rebroadcast only once. See protocol.md D.5. */
import type { LamportClock, LamportTime } from "../lamport/lamport_clock.ts";
import { LamportRing, type RingRefusal } from "../lamport/lamport_ring.ts";

/**
 * The result of recording a query. Only `new` queries are handled. `full` means that too many queries share this
 * Lamport time.
 */
export type QueryVerdict = RingRefusal | "new" | "duplicate" | "full";

/** Maximum number of queries with the same Lamport time. */
const QUERIES_PER_TIME_MAX = 4096;

/** Remembers recent queries. A query is identified by its Lamport time and ID. */
export class QueryBuffer {
  // Query IDs by Lamport time. At most QUERIES_PER_TIME_MAX IDs per slot.
  readonly #ring: LamportRing<number>;
  /** Called with the Lamport time of each new query. */
  onNew: ((lTime: LamportTime) => void) | undefined = undefined;

  /**
   * @param size how many Lamport times the buffer covers. Older queries are ignored.
   */
  constructor(clock: LamportClock, size: number) {
    this.#ring = new LamportRing(clock, size);
  }

  /**
   * Ignores queries with Lamport times up to and including `lTime`. This keeps a restarted node from handling the same
   * queries again. Advance the Lamport clock past `lTime` before calling this method.
   */
  ignoreUntil(lTime: LamportTime): void {
    this.#ring.ignoreUntil(lTime);
  }

  /** Adds a query to the buffer if it is new. @param id an unsigned 32-bit integer. */
  record(lTime: LamportTime, id: number): QueryVerdict {
    const slot = this.#ring.open(lTime);
    if (typeof slot === "string") return slot;
    if (slot.entries.includes(id)) return "duplicate";
    if (slot.entries.length >= QUERIES_PER_TIME_MAX) return "full";
    slot.entries.push(id);
    this.onNew?.(lTime);
    return "new";
  }
}
