/** The format of log lines, and the names of the levels. See interfaces.md 2.6 and 2.7. */
import { LogLevel } from "../../base/ports.ts";
import { localTimeText } from "../../support/local_time.ts";

/** The names of the log levels. The index is the level. */
export const LOG_LEVEL_NAMES = ["TRACE", "DEBUG", "INFO", "WARN", "ERR"] as const;

/** The values of `log_format`. */
export const LOG_FORMATS = ["text", "json"] as const;
export type LogFormat = typeof LOG_FORMATS[number];

/** Returns the log level with this name; undefined if there is none. @param name in upper case. */
export function parseLogLevel(name: string): LogLevel | undefined {
  const level = LOG_LEVEL_NAMES.indexOf(name as typeof LOG_LEVEL_NAMES[number]);
  return level < 0 ? undefined : level as LogLevel;
}

/**
 * Returns a line such as `2026/11/23 03:44:02 [INFO] agent: Serf agent starting`, in local time. The text may have
 * several lines. One final line end is removed.
 *
 * @param wallMs milliseconds since the epoch.
 */
export function formatLogLine(wallMs: number, level: LogLevel, text: string): string {
  const end = text.endsWith("\n") ? text.length - 1 : text.length;
  return `${formatStamp(wallMs)} [${LOG_LEVEL_NAMES[level]}] ${text.slice(0, end)}`;
}

/** Formats a log line for a terminal: like {@linkcode formatLogLine}, with four spaces before it and a line end. */
export function shownLogLine(wallMs: number, level: LogLevel, text: string): string {
  return `    ${formatLogLine(wallMs, level, text)}\n`;
}

/**
 * The time of the previous line, in whole seconds since the epoch, and the same time as text. The text is reused,
 * because a busy agent logs many lines in one second.
 */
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
