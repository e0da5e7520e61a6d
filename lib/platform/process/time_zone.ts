/**
 * Determines the host's time zone the same way as the `date` command. Uses the C library if a zone file exists or `TZ`
 * contains a POSIX rule. Otherwise, falls back to the JavaScript runtime.
 *
 * Neither source is enough on its own:
 * - The C library cannot resolve zone names unless tzdata is installed.
 * - The runtime has built-in zone data, but needs a zone name, such as the one in `TZ`. A mounted or copied
 *   `/etc/localtime` provides no name. The runtime also fails on most POSIX rules.
 *
 * If `/etc/localtime` links to a file that doesn't exist, Deno 2.9.10 uses UTC, as `date` does. Earlier versions use the
 * zone name in the link.
 */
import { attempt } from "../../base/attempt.ts";
import { keepLibraryOpen, utcOffsetSeconds } from "./c_library.ts";

/** The start of a POSIX rule, such as `CET-1CEST,M3.5.0,M10.5.0/3` or `<+0545>-5:45`. */
const POSIX_RULE = /^(?:[A-Za-z]{3,}|<[^>]+>)[+-]?\d/;

/** Decided at the first use, because most commands print no local time. */
let usesLibrary: boolean | undefined;

/** A `TimeZone` (lib/support/local_time.ts). It keeps the C library open, so a library must not call it. */
export function hostTimeZone(wallMs: number): number | undefined {
  usesLibrary ??= hasFileOrRule() && keepLibraryOpen();
  if (!usesLibrary || !Number.isFinite(wallMs)) return undefined;
  const seconds = utcOffsetSeconds(Math.floor(wallMs / 1_000));
  return seconds === undefined ? undefined : seconds * 1_000;
}

/** Looks for the zone where tzset(3) does. */
function hasFileOrRule(): boolean {
  const zone = Deno.env.get("TZ")?.replace(/^:/, "") ?? "/etc/localtime";
  const path = zone.startsWith("/") ? zone : `${Deno.env.get("TZDIR") || "/usr/share/zoneinfo"}/${zone}`;
  return POSIX_RULE.test(zone) || attempt(() => Deno.statSync(path).isFile) === true;
}
