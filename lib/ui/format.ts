/** Formats times and numbers compactly for the dashboard. */

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** A dash, for a value that is unknown or does not apply. */
export const NONE = "\u2013";

/** A duration in one unit: `45 s`, `12 min`, `3 h`, `9 d`. */
export function shortDuration(ms: number): string {
  if (ms < MINUTE) return `${Math.max(0, Math.floor(ms / SECOND))} s`;
  if (ms < HOUR) return `${Math.floor(ms / MINUTE)} min`;
  if (ms < 2 * DAY) return `${Math.floor(ms / HOUR)} h`;
  return `${Math.floor(ms / DAY)} d`;
}

/** The time since `atMs`; a dash for 0, which means never. */
export function ageText(atMs: number, nowMs: number): string {
  return atMs === 0 ? NONE : shortDuration(nowMs - atMs);
}

/** The local time of day, or the date when it is more than 24 hours ago: `03:12:40`, `Dec 17`. */
export function clockText(atMs: number, nowMs: number): string {
  const date = new Date(atMs);
  if (nowMs - atMs >= DAY) return date.toLocaleDateString("en", { month: "short", day: "numeric" });
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map(twoDigits).join(":");
}

/** A round-trip time: `0.42 ms`, `8.1 ms`, `120 ms`; a dash while unknown. */
export function roundTripText(ms: number | undefined): string {
  if (ms === undefined) return NONE;
  return `${ms.toFixed(ms < 1 ? 2 : ms < 10 ? 1 : 0)} ms`;
}

/** Formats a number with its noun: `1 member`, `5,000 members`. */
export function countText(count: number, noun: string): string {
  return `${numberText(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** Formats a number with commas as thousands separators. */
export function numberText(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** Truncates a long name in the middle, because similar names tend to differ at the end. */
export function shortName(name: string): string {
  const chars = [...name];
  return chars.length <= 24 ? name : `${chars.slice(0, 10).join("")}\u2026${chars.slice(-13).join("")}`;
}

function twoDigits(value: number): string {
  return String(value).padStart(2, "0");
}
