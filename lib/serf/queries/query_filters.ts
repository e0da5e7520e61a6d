/** Checks whether a query's filters match the local node. See protocol.md D.5. */
import { WireError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import type { SerfEngine } from "../engine.ts";
import { decodeFilter, type QueryFilter } from "./query_messages.ts";

type TagFilter = Extract<QueryFilter, { kind: "tag" }>;

/** Maximum number of filters per query. Queries with more are ignored. */
const FILTERS_MAX = 256;
/**
 * Maximum number of tag filters per query. Each filter is a regular expression that can take several milliseconds to
 * evaluate. Queries that exceed the limit are ignored.
 */
export const TAG_FILTERS_MAX = 8;
/** Maximum number of queries waiting for regular expression results. Additional queries are ignored. */
const WAITING_MAX = 256;
const LOG_BURST = 10;
const LOG_PER_SECOND = 1;

/** Evaluates the filters on incoming queries. All filters must match. A malformed filter counts as a mismatch. */
export class QueryFilters {
  readonly #engine: SerfEngine;
  readonly #limiter: LogLimiter;
  #waiting = 0;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /**
   * Evaluates a query's encoded filters.
   * @param accept called if all filters match. The call is synchronous unless there are regular expressions to
   *   evaluate.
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
   * Checks the local node's name against the name filters.
   * @returns the tag filters that remain to be checked, or undefined if the query does not match.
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
