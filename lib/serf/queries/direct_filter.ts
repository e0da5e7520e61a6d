/**
 * Ensures that a direct query (one sent without gossip) is handled at most once, even if its sender retries it. See
 * protocol.md D.5.
 */
import type { Address } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";

/** Maximum number of queries to remember (about 2 MB of memory). */
const REMEMBERED_MAX = 16_384;
/**
 * Safety margin added to `#sinceMs` when a query is evicted. A retry can spend longer in transit than the first
 * attempt, which makes the query look newer than it is.
 */
const TRAVEL_MS_MAX = 1_000;

/**
 * The result of a duplicate check. `unsure` means that the filter may have seen the query and forgotten it. The filter
 * forgets queries when it fills up or the node restarts.
 */
export type DirectVerdict = "new" | "duplicate" | "unsure";

/** Remembers recent direct queries. A query is identified by its sender and ID. */
export class DirectFilter {
  readonly #clock: Pick<Clock, "nowMs">;
  /** The arrival time of each query, oldest first. At most {@linkcode REMEMBERED_MAX} entries. */
  readonly #arrivals = new Map<string, number>();
  /** Start of the period that `#arrivals` covers. Queries first sent before this time may be missing. */
  #sinceMs: number;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
    this.#sinceMs = clock.nowMs();
  }

  /** Records the query if it is new. @param ageMs the time since the sender's first attempt. */
  record(from: Address, id: number, ageMs: number): DirectVerdict {
    const key = `${from} ${id}`;
    const nowMs = this.#clock.nowMs();
    if (this.#arrivals.has(key)) return "duplicate";
    if (ageMs > 0 && nowMs - ageMs < this.#sinceMs) return "unsure";
    this.#arrivals.set(key, nowMs);
    if (this.#arrivals.size > REMEMBERED_MAX) {
      const [oldest, arrivalMs] = this.#arrivals.entries().next().value!;
      this.#arrivals.delete(oldest);
      this.#sinceMs = arrivalMs + TRAVEL_MS_MAX;
    }
    return "new";
  }
}
