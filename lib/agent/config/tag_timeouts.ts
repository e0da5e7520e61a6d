/** The option `reconnect_timeout_by_tag`, such as `{"role=pod": "5m"}`. */
import { parseGoDuration } from "../../base/go_duration.ts";
import type { TagTimeout } from "../../serf/options.ts";
import { ConfigError } from "../../support/config_error.ts";

/** Matches `TAG=VALUE`. A space at an end of the tag or the value is a mistake: no member would match. */
const RULE = /^(?! )([^=]*[^= ])=(?! )(.*)(?<! )$/s;

/**
 * Converts the entries of the option, and keeps their order.
 * @throws {ConfigError} `Invalid reconnect_timeout_by_tag: 'role' is not TAG=VALUE, such as 'role=pod'`.
 */
export function parseTagTimeouts(entries: ReadonlyMap<string, string>): TagTimeout[] {
  return Array.from(entries, ([text, duration]) => {
    const [, tag, value] = RULE.exec(text) ?? [];
    if (tag === undefined) throw invalid(`'${text}' is not TAG=VALUE, such as 'role=pod'`);
    return { tag, value: value!, timeoutMs: timeoutOf(text, duration) };
  });
}

/** Matches the characters of lists, patterns and quotes in a value, `a=~b` and `a==b`, and a second `TAG=VALUE`. */
const UNLIKELY_VALUE = /[,;|*?^$[\](){}"']|^[=~]|\s\S+=/;
/** Matches the same characters in a tag, and `a!=b`. */
const UNLIKELY_TAG = /[,;|*?^$[\](){}"'!~]/;

/** Returns a warning if a rule looks like a list or a pattern. It is no error, because a tag can have such a value. */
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
    // The timeout is still 0, so the next check fails.
  }
  if (timeoutMs > 0) return timeoutMs;
  throw invalid(`'${text}' needs a duration such as "5m", not "${duration}"`);
}

function invalid(text: string): ConfigError {
  return new ConfigError(`Invalid reconnect_timeout_by_tag: ${text}`);
}
