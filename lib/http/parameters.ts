/** Parses and validates URL query parameters. Error messages name the offending parameter. */
import type { HistoryPeriod } from "../agent/history/history_exchange.ts";
import { periodOf } from "../agent/history/point_in_time.ts";
import { parseGoDuration } from "../base/go_duration.ts";
import { HttpError } from "./http_error.ts";

/** The maximum length of a member name, chosen so that the name fits in a request to another agent. */
const NAME_CHARS_MAX = 512;

/** @returns a predicate that tests a member's tags against every `tag` parameter. @throws {HttpError} 400. */
export function tagFilter(query: URLSearchParams): (tags: Readonly<Record<string, string>>) => boolean {
  const wanted = query.getAll("tag").map((text): [string, string] => {
    const end = text.indexOf("=");
    if (end <= 0) throw new HttpError(400, "The 'tag' parameter must have the form 'key=value'.");
    return [text.slice(0, end), text.slice(end + 1)];
  });
  return (tags) => wanted.every(([key, value]) => Object.hasOwn(tags, key) && tags[key] === value);
}

/** Parses a Boolean parameter as Consul does, where `?passing` means true. @throws {HttpError} 400. */
export function switchIn(query: URLSearchParams, name: string): boolean {
  const text = single(query, name) ?? "false";
  if (/^(?:|1|t|true)$/i.test(text)) return true;
  if (/^(?:0|f|false)$/i.test(text)) return false;
  throw new HttpError(400, `The '${name}' parameter must be 'true' or 'false'.`);
}

/** Parses the `port` parameter. @throws {HttpError} 400. */
export function portNumber(query: URLSearchParams): number {
  const text = single(query, "port") ?? "";
  const port = Number(text);
  if (/^\d+$/.test(text) && port >= 1 && port <= 65_535) return port;
  throw new HttpError(400, "The 'port' parameter must be a number from 1 to 65535.");
}

/**
 * Parses the `since`, `until` and `member` parameters. The period defaults to the last 24 hours.
 * @throws {HttpError} 400.
 */
export function historyPeriod(query: URLSearchParams, nowMs: number): HistoryPeriod {
  refuseOthers(query, ["since", "until", "member"]);
  const since = single(query, "since");
  const until = single(query, "until");
  const { beginMs, endMs } = periodOf(since, until, nowMs);
  const beginAgeMs = age("since", since, nowMs - beginMs);
  const endAgeMs = age("until", until, nowMs - endMs);
  if (beginAgeMs <= endAgeMs) {
    throw new HttpError(400, "'since' must be in the past and earlier than 'until'.");
  }
  const member = single(query, "member") ?? "";
  if (member.length > NAME_CHARS_MAX) {
    throw new HttpError(400, "The 'member' parameter is too long to be a member name.");
  }
  return { beginAgeMs, endAgeMs, member };
}

/**
 * Refuses parameters that a route does not have. Without this check, a misspelled filter would select everything.
 * @throws {HttpError} 400.
 */
export function refuseOthers(query: URLSearchParams, names: readonly string[]): void {
  const other = query.keys().find((name) => !names.includes(name));
  if (other !== undefined) throw new HttpError(400, `Unknown parameter '${other.slice(0, 64)}'.`);
}

/** @returns the value of a parameter that cannot be repeated. @throws {HttpError} 400. */
export function single(query: URLSearchParams, name: string): string | undefined {
  const [value, ...more] = query.getAll(name);
  if (more.length > 0) throw new HttpError(400, `The '${name}' parameter cannot be repeated.`);
  return value;
}

/**
 * Returns how long ago a period starts or ends, in milliseconds, or 0 if that time is in the future.
 * @param readMs the age according to {@linkcode periodOf}. If it is NaN, `text` may still be a duration such as `0`.
 */
function age(name: string, text: string | undefined, readMs: number): number {
  if (!Number.isNaN(readMs)) return Math.max(0, readMs);
  try {
    const ms = Math.round(parseGoDuration(text ?? ""));
    if (ms >= 0) return ms;
  } catch {
    // Fall through to the error below, which explains the expected format.
  }
  throw new HttpError(
    400,
    `The '${name}' parameter must be an age, such as 90m or 24h, or a time, such as 01:40.`,
  );
}
