/** Validates the arguments of `query`, `request` and `answer`. */
import { INTERNAL_PREFIX } from "../serf/queries/internal_queries.ts";
import { QUERY_DEFAULTS, type QueryParams } from "../serf/queries/query_sender.ts";
import type { Answer, QueryOptions, RequestOptions } from "./cluster.ts";
import { checkOptions, toTags } from "./option_checks.ts";
import { checkName } from "./payload.ts";

/** @throws {Error} if the name is empty or reserved by Serf. */
export function checkQueryName(name: string): void {
  checkName(name);
  if (name === "") throw new Error("A query needs a name");
  if (name.startsWith(INTERNAL_PREFIX)) {
    throw new Error(`Names that begin with ${INTERNAL_PREFIX} are reserved`);
  }
}

/** The maximum timeout, about 104 days. Timeouts are sent in nanoseconds, and a `number` loses precision above 2^53. */
const TIMEOUT_MS_MAX = Math.floor(Number.MAX_SAFE_INTEGER / 1_000_000);

/**
 * Validates the query options and converts them to Serf's query parameters.
 * @returns undefined if `nodes` is empty. The caller must then skip the query, because Serf would treat an empty list
 *   as "all members".
 * @throws {Error} if an option is invalid. The message names the option.
 */
export function toQueryParams(options: QueryOptions): QueryParams | undefined {
  checkOptions(options, { timeoutMs: "number", nodes: "list of strings", tags: "object", signal: "object" });
  const { timeoutMs, nodes, tags } = options;
  if (timeoutMs !== undefined && !(timeoutMs > 0 && timeoutMs < Infinity)) {
    throw new RangeError(`timeoutMs must be a number of milliseconds above 0, not ${timeoutMs}`);
  }
  const filters = { filterNodes: [...nodes ?? []], filterTags: toTags(tags ?? {}) };
  if (nodes?.length === 0) return undefined;
  // A timeout of 0 tells Serf to use its default.
  return { ...QUERY_DEFAULTS, ...filters, timeoutMs: Math.min(timeoutMs ?? 0, TIMEOUT_MS_MAX) };
}

/**
 * The default request timeout. It allows time for several retransmissions, or for a full queue of large requests to
 * drain.
 */
const REQUEST_TIMEOUT_MS = 10_000;

/** @throws {Error} if an argument is invalid. The message names the argument. */
export function toRequestParams(member: string, options: RequestOptions): QueryParams {
  if (typeof member !== "string") {
    throw new TypeError(`request() takes the name of a member, not ${typeof member}`);
  }
  checkOptions(options, { timeoutMs: "number", signal: "object" });
  return {
    ...toQueryParams({ nodes: [member], timeoutMs: options.timeoutMs ?? REQUEST_TIMEOUT_MS })!,
    isRequest: true,
  };
}

export async function* noAnswers(): AsyncIterableIterator<Answer> {}
