/** Parses user-supplied times and time ranges, such as `90m` or `yesterday 01:40`. */
import { parseGoDuration } from "../../base/go_duration.ts";
import { localDate, wallMsOf } from "../../support/local_time.ts";

/** Matches a date, a time of day, or both. The date may use slashes, as in the agent's log. */
const LOCAL =
  /^(?:(?:(\d{4})[-/](\d\d)[-/](\d\d)|(today|yesterday))(?:[ T](?=\d)|$))?(?:(\d\d?):(\d\d)(?::(\d\d))?)?$/i;
const TIME_OF_DAY = /^\s*\d\d?:[\d:]+\s*$/;
/** Matches a timestamp with a time zone, as used in the agent's JSON log. */
const ZONED = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;
const AGE = /^[0-9.]+(?:ms|s|m|h)/;
/** Matches a number and a unit in a relative time. The unit may be spelled out, as in `5min` or `2 hours`. */
const AGE_PART =
  /(\d{1,7}(?:\.\d+)?) ?(sec(?:ond)?s?|min(?:ute)?s?|hours?|hrs?|days?|weeks?|[smhdw])(?![a-z]) ?/g;
const DAY_MS = 86_400_000;

/**
 * Parses a time range. If only one argument includes a date, the other date is inferred. For example,
 * `2026-12-23 01:30` to `06:00` ends on December 23.
 * @param since the start time. Defaults to 24 hours ago. If `until` is even earlier, the default is 24 hours before
 *   `until`.
 * @param until the end time. Defaults to now.
 * @returns the start and end, as parsed by {@linkcode pointInTime}. The end is never in the future.
 */
export function periodOf(
  since: string | undefined,
  until: string | undefined,
  nowMs: number,
): { readonly beginMs: number; readonly endMs: number } {
  let endMs = pointInTime(until ?? "now", nowMs);
  if (since === undefined) {
    return {
      beginMs: (endMs > nowMs - DAY_MS ? nowMs : endMs || nowMs) - DAY_MS,
      endMs: Math.min(endMs, nowMs),
    };
  }
  const isEndOpen = TIME_OF_DAY.test(until ?? "") && !Number.isNaN(endMs);
  const isBeginOpen = TIME_OF_DAY.test(since) && !isEndOpen && endMs < nowMs &&
    Number.isNaN(ageOf(until!.trim()));
  const beginMs = pointInTime(since, isBeginOpen ? endMs : nowMs);
  if (isEndOpen && !Number.isNaN(beginMs) && Number.isNaN(ageOf(since.trim()))) {
    endMs = pointInTime(until!, wallMsOf(localDate(beginMs).getTime() + DAY_MS));
  }
  return { beginMs, endMs: Math.min(endMs, nowMs) };
}

/**
 * Parses a time in one of these formats, using the local time zone by default:
 *
 * - A relative time, such as `90m`, `5min` or `7d`.
 * - A time of day within the last 24 hours, such as `01:40`.
 * - A date with an optional time, such as `2026-12-24` or `yesterday 01:40`.
 *
 * @returns whole milliseconds since the Unix epoch, or NaN if the text is invalid.
 */
export function pointInTime(text: string, nowMs: number): number {
  const written = text.trim();
  return Math.round(
    ZONED.test(written) ? Date.parse(written) : localTime(written, nowMs) ?? nowMs - ageOf(written),
  );
}

/**
 * Parses a local date, a time of day, or both.
 * @returns undefined if the text is in another format, or NaN for an invalid time such as `25:00`.
 */
function localTime(text: string, nowMs: number): number | undefined {
  const match = text === "" ? null : LOCAL.exec(text);
  if (match === null) return undefined;
  const [year, month, day] = match.slice(1, 4).map(Number) as [number, number, number];
  const [hour, minute, second] = match.slice(5).map((part) => Number(part ?? 0)) as [number, number, number];
  if (hour > 23 || minute > 59 || second > 59) return NaN;
  if (!Number.isNaN(year)) {
    const date = new Date(Date.UTC(year, month - 1, day, hour, minute, second));
    const isReal = date.getUTCMonth() === month - 1 && date.getUTCDate() === day;
    return isReal ? wallMsOf(date.getTime()) : NaN;
  }
  const todayMs = localDate(nowMs).setUTCHours(hour, minute, second, 0);
  const word = match[4]?.toLowerCase();
  const daysAgo = (days: number) => wallMsOf(todayMs - days * DAY_MS);
  return daysAgo(word === "yesterday" || word === undefined && daysAgo(0) > nowMs ? 1 : 0);
}

/** Converts a relative time such as `90m` or `2 hours ago` to milliseconds. Returns NaN for any other text. */
function ageOf(text: string): number {
  if (text === "now") return 0;
  const duration = text.replace(/ ago$/, "").replace(AGE_PART, (_, figure: string, [unit]: string) => {
    return unit === "d" || unit === "w" ? `${Number(figure) * (unit === "d" ? 24 : 168)}h` : figure + unit;
  });
  if (!AGE.test(duration)) return NaN;
  try {
    return parseGoDuration(duration);
  } catch {
    return NaN;
  }
}
