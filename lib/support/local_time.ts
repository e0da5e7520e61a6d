/**
 * Converts between Unix time and local time. Use these functions instead of `Date`'s local-time methods, which may use
 * the wrong time zone. See lib/platform/process/time_zone.ts.
 */

const DAY_MS = 86_400_000;

/** Returns how far local time is ahead of UTC at `wallMs`, in milliseconds. Undefined falls back to `Date`. */
export type TimeZone = (wallMs: number) => number | undefined;

let zone: TimeZone | undefined;

/** Sets the time zone of the whole process. A library must not call this: its times follow its program's `Date`. */
export function useTimeZone(timeZone: TimeZone | undefined): void {
  zone = timeZone;
}

/** How far local time is ahead of UTC. @param wallMs milliseconds since the epoch. */
export function utcOffsetMs(wallMs: number): number {
  return zone?.(wallMs) ?? -new Date(wallMs).getTimezoneOffset() * 60_000;
}

/** Returns a date whose UTC fields, such as `getUTCHours()`, show the local time. */
export function localDate(wallMs: number): Date {
  return new Date(wallMs + utcOffsetMs(wallMs));
}

/** Returns the local time as in ISO 8601: `2026-11-23T03:44:02.120`. */
export function localTimeText(wallMs: number): string {
  return localDate(wallMs).toISOString().slice(0, -1);
}

/**
 * The inverse of {@linkcode localDate}. As in `Date`, a time that the clocks skip or repeat gets the offset from before
 * the change.
 * @param localMs a local time, as `Date.UTC` returns it.
 */
export function wallMsOf(localMs: number): number {
  const before = utcOffsetMs(localMs - DAY_MS);
  const after = utcOffsetMs(localMs + DAY_MS);
  return localMs - ([before, after].find((offset) => utcOffsetMs(localMs - offset) === offset) ?? before);
}
