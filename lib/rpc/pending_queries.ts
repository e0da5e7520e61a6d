/** Tracks the queries that were streamed to an RPC client, so that the client can respond to them by ID. */
import type { Clock } from "../base/ports.ts";
import type { QueryEvent } from "../serf/events.ts";
import type { Seq } from "./headers.ts";

/**
 * The maximum number of stored queries per client. The oldest queries are removed first. HashiCorp's agents have no
 * limit.
 */
export const PENDING_QUERIES_MAX = 1024;

/** The queries that a client can still answer. Query IDs are scoped to the client's connection. */
export class PendingQueries {
  readonly #clock: Clock;
  // The pending queries, keyed by ID, oldest first. At most PENDING_QUERIES_MAX entries.
  readonly #queries = new Map<Seq, QueryEvent>();
  #nextId = 1;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The ID of the next query. IDs start at 1. A query sent to two streams gets two IDs. */
  get nextId(): number {
    return this.#nextId;
  }

  get size(): number {
    return this.#queries.size;
  }

  /** Stores a query under {@linkcode nextId}. Call this after sending the query to the client. */
  add(query: QueryEvent): void {
    this.#removeOld();
    this.#queries.set(this.#nextId++, query);
  }

  /** Returns the query with this ID, or undefined if the query is unknown or has expired. */
  get(id: Seq): QueryEvent | undefined {
    const query = this.#queries.get(id);
    if (query === undefined || !this.#isOver(query)) return query;
    this.#queries.delete(id);
    return undefined;
  }

  /** Removes a query that the client has declined or finished answering. */
  release(id: Seq): void {
    this.#queries.get(id)?.release();
    this.#queries.delete(id);
  }

  /** Removes all queries. Call this when the client has disconnected. */
  clear(): void {
    for (const query of this.#queries.values()) query.release();
    this.#queries.clear();
  }

  /** Removes expired queries, oldest first. If there is still no room for a new query, evicts the oldest one. */
  #removeOld(): void {
    for (const [id, query] of this.#queries) {
      if (this.#queries.size < PENDING_QUERIES_MAX && !this.#isOver(query)) return;
      this.#queries.delete(id);
      query.release();
    }
  }

  #isOver(query: QueryEvent): boolean {
    return this.#clock.nowMs() >= query.deadlineMs;
  }
}
