/** Parses the `reconnect_timeout_by_tag` option, for example `{"role=pod": "5m"}`. */
import { parseGoDuration } from "../../base/go_duration.ts";
import type { TagTimeout } from "../../serf/options.ts";
import { ConfigError } from "../../support/config_error.ts";

/** Matches `TAG=VALUE`. Rejects spaces around the tag or value, because such a rule would match no members. */
const RULE = /^(?! )([^=]*[^= ])=(?! )(.*)(?<! )$/s;

/**
 * Parses the entries of the `reconnect_timeout_by_tag` option, preserving their order.
 * @throws {ConfigError} `Invalid reconnect_timeout_by_tag: 'role' is not TAG=VALUE, such as 'role=pod'`.
 */
export function parseTagTimeouts(entries: ReadonlyMap<string, string>): TagTimeout[] {
  return Array.from(entries, ([text, duration]) => {
    const [, tag, value] = RULE.exec(text) ?? [];
    if (tag === undefined) throw invalid(`'${text}' is not TAG=VALUE, such as 'role=pod'`);
    return { tag, value: value!, timeoutMs: timeoutOf(text, duration) };
  });
}

/**
 * Matches a tag value that is probably a mistake. Examples:
 *
 * - A list: `role=web,db`.
 * - A glob or regex: `role=web*`.
 * - Quotes: `role="web"`.
 * - An unsupported operator: `role=~web` or `role==web`.
 * - Two rules in one: `role=web zone=a`.
 */
const UNLIKELY_VALUE = /[,;|*?^$[\](){}"']|^[=~]|\s\S+=/;
/**
 * Matches characters that are probably a mistake in a tag name, such as commas, quotes and regex metacharacters.
 * Includes `!` to catch the unsupported `!=` operator.
 */
const UNLIKELY_TAG = /[,;|*?^$[\](){}"'!~]/;

/**
 * Returns a warning if a `TAG=VALUE` rule looks like a list or regex, since only exact matches are supported. This is
 * not an error, because tags may contain special characters.
 */
export function findRuleMistake({ tag, value }: TagTimeout): string | undefined {
  if (!UNLIKELY_TAG.test(tag) && !UNLIKELY_VALUE.test(value)) return undefined;
  return `the rule '${tag}=${value}' is not read as a list or pattern: it matches only members whose tag '${tag}' is exactly ` +
    `'${value}'. Write one rule for each value`;
}

function timeoutOf(text: string, duration: string): number {
  let timeoutMs = 0;
  try {
    timeoutMs = parseGoDuration(duration);
  } catch {
    // Leave the timeout at 0, which the check below rejects.
  }
  if (timeoutMs > 0) return timeoutMs;
  throw invalid(`'${text}' needs a duration such as "5m", not "${duration}"`);
}

function invalid(text: string): ConfigError {
  return new ConfigError(`Invalid reconnect_timeout_by_tag: ${text}`);
}
