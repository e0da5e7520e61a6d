/** Detects the repeated copies of direct queries, so that each query is handled at most once. See protocol.md D.5. */
import type { Address } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";

/** The number of queries that are remembered. They take about 2 MB. */
const REMEMBERED_MAX = 16_384;
/** How much longer than the first copy a later one may travel, and still be recognized. */
const TRAVEL_MS_MAX = 1_000;

/** `unsure`: the query is so old that this process may have forgotten it, or that its predecessor may have handled it. */
export type DirectVerdict = "new" | "duplicate" | "unsure";

/** Remembers the latest direct queries. Two messages are the same query if they have the same sender and ID. */
export class DirectFilter {
  readonly #clock: Pick<Clock, "nowMs">;
  /** When each query has arrived, the oldest first. At most {@linkcode REMEMBERED_MAX} entries. */
  readonly #arrivals = new Map<string, number>();
  /** All queries that were first sent after this time, and that have arrived, are in `#arrivals`. */
  #sinceMs: number;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
    this.#sinceMs = clock.nowMs();
  }

  /** Remembers the query if it is new. @param ageMs the time from the start of the query until this copy was sent. */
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
