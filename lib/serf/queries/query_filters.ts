/** Checks whether the filters of a query match the local node. See protocol.md D.5. */
import { WireError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import type { SerfEngine } from "../engine.ts";
import { decodeFilter, type QueryFilter } from "./query_messages.ts";

type TagFilter = Extract<QueryFilter, { kind: "tag" }>;

/** Maximum number of filters in a query. This node ignores a query with more filters. */
const FILTERS_MAX = 256;
/**
 * Maximum number of regular expressions in a query, because each can take some milliseconds. This node ignores a query
 * with more expressions.
 */
export const TAG_FILTERS_MAX = 8;
/** Maximum number of queries that wait for the results of regular expressions. This node ignores further ones. */
const WAITING_MAX = 256;
const LOG_BURST = 10;
const LOG_PER_SECOND = 1;

/** Checks the filters of received queries. All filters of a query must match. A malformed filter does not match. */
export class QueryFilters {
  readonly #engine: SerfEngine;
  readonly #limiter: LogLimiter;
  #waiting = 0;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /**
   * Checks the encoded filters of a query.
   * @param accept called if all filters match: before this method returns, or later if there are regular expressions.
   */
  check(filters: readonly Uint8Array[], accept: () => void): void {
    const tagFilters = this.#matchNames(filters);
    if (tagFilters === undefined) return;
    if (tagFilters.length === 0) return accept();
    if (this.#waiting >= WAITING_MAX) return;
    this.#waiting++;
    this.#matchTags(tagFilters, 0, (matched) => {
      this.#waiting--;
      if (matched) accept();
    });
  }

  /**
   * Compares the name of the local node with the name filters.
   * @returns the tag filters, which are not yet checked; undefined if the query does not match.
   */
  #matchNames(filters: readonly Uint8Array[]): TagFilter[] | undefined {
    if (filters.length > FILTERS_MAX) return undefined;
    const tagFilters: TagFilter[] = [];
    try {
      for (const bytes of filters) {
        const filter = decodeFilter(bytes);
        if (filter.kind === "tag") tagFilters.push(filter);
        else if (!filter.names.includes(this.#engine.localName)) return undefined;
      }
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return undefined;
    }
    return tagFilters.length <= TAG_FILTERS_MAX ? tagFilters : undefined;
  }

  #matchTags(filters: readonly TagFilter[], index: number, done: (matched: boolean) => void): void {
    if (index === filters.length) return done(true);
    const { tag, expr } = filters[index]!;
    const { regex, tags } = this.#engine;
    regex.matches(expr, [tags.get(tag) ?? ""], (matched, fault) => {
      if (matched?.[0]) return this.#matchTags(filters, index + 1, done);
      if (matched === undefined) {
        this.#limiter.log(LogLevel.warn, `serf: failed to compile filter regex (${expr}): ${fault}`);
      }
      done(false);
    });
  }
}
