/**
 * Helpers for shortening and comparing a service's log output. Both the CLI and the dashboard use this file, so it must
 * work in a browser.
 */
import { PROCESS_LINE_START } from "../../app_contract/process_line.ts";

/** Matches systemd's own messages about a unit, with or without the `journalctl` prefix. */
const SYSTEMD_LINE =
  /\bsystemd\[\d+\]: |^\S+\.service: |^(?:Started|Starting|Stopped|Stopping|Failed to start) \S+\.service\b/;

/** Matches the parts of a line that vary between starts, even if the service fails in the same way each time. */
const VARYING = new RegExp(
  [
    /\d{4}[-/]\d\d[-/]\d\d/, // a date
    /\d\d?:\d\d:\d\d(?:[.,]\d+)?/, // a time of day
    /\b\d{10,}(?:\.\d+)?/, // a time since the epoch
    /\b\d+(?:\.\d+)? ?(?:[nu\u00b5m]?s|min)\b/, // a duration
    /\[ *[\d.]+\]|\b\d+#\d+|\b(?:pid|process|node)\W{1,3}\d+/, // a process id
    /restart counter is at \d+|restarted it \d+ times/,
  ].map(({ source }) => source).join("|"),
  "gi",
);

/**
 * Picks at most `count` consecutive lines that are most likely to show the cause of a failure. The excerpt ends with
 * the service's own last line and the line after it, which says how the service exited. Any later systemd lines only
 * report restarts. If the first line describes the process state, it is always kept.
 */
export function excerptOf(lines: readonly string[], count: number): string[] {
  const [first = "", ...rest] = lines;
  return first.startsWith(PROCESS_LINE_START) ? [first, ...endOf(rest, count - 1)] : endOf(lines, count);
}

function endOf(lines: readonly string[], count: number): string[] {
  const lastOwn = lines.findLastIndex((line) => !SYSTEMD_LINE.test(line));
  const end = lastOwn < 0 ? lines.length : Math.max(count, lastOwn + 2);
  return lines.slice(0, end).slice(-count);
}

/** Returns the same key for lines that differ only in times and process IDs. */
export function lineKey(line: string): string {
  return line.replace(VARYING, "#");
}
