/** Defines the log line format and the log level names. See interfaces.md 2.6 and 2.7. */
import { LogLevel } from "../../base/ports.ts";
import { localTimeText } from "../../support/local_time.ts";

/** Log level names, indexed by level. */
export const LOG_LEVEL_NAMES = ["TRACE", "DEBUG", "INFO", "WARN", "ERR"] as const;

/** The values of `log_format`. */
export const LOG_FORMATS = ["text", "json"] as const;
export type LogFormat = typeof LOG_FORMATS[number];

/** Looks up a log level by its uppercase name. Returns undefined if there is no such level. */
export function parseLogLevel(name: string): LogLevel | undefined {
  const level = LOG_LEVEL_NAMES.indexOf(name as typeof LOG_LEVEL_NAMES[number]);
  return level < 0 ? undefined : level as LogLevel;
}

/**
 * Returns a line such as `2026/11/23 03:44:02 [INFO] agent: Serf agent starting`, in local time. The text may span
 * several lines. A single trailing newline is removed.
 * @param wallMs milliseconds since the epoch.
 */
export function formatLogLine(wallMs: number, level: LogLevel, text: string): string {
  const end = text.endsWith("\n") ? text.length - 1 : text.length;
  return `${formatStamp(wallMs)} [${LOG_LEVEL_NAMES[level]}] ${text.slice(0, end)}`;
}

/** Like {@linkcode formatLogLine}, but adds a four-space indent and a trailing newline for terminal output. */
export function shownLogLine(wallMs: number, level: LogLevel, text: string): string {
  return `    ${formatLogLine(wallMs, level, text)}\n`;
}

/** The most recent timestamp, in Unix seconds and as text. Cached because a busy agent logs many lines per second. */
let stampSecond = NaN;
let stamp = "";

function formatStamp(wallMs: number): string {
  const second = Math.floor(wallMs / 1_000);
  if (second !== stampSecond) {
    stampSecond = second;
    stamp = localTimeText(second * 1_000).slice(0, 19).replaceAll("-", "/").replace("T", " ");
  }
  return stamp;
}
