/** Forwards log messages to the application's `log` callback. Without a callback, prints only the important ones. */
import { type Logger, LogLevel } from "../base/ports.ts";
import { printableLine } from "../base/printable.ts";
import { LOST_RESPONSE, NO_NAME_VOTES, SNAPSHOT_IGNORED, UNSAVED_CHANGES } from "../base/recognized_texts.ts";
import type { Log } from "./member_options.ts";
import { ignoringWriteErrors } from "./standard_error.ts";

/** The log levels passed to the application. Lower levels are only useful to Serf developers. */
const LEVEL_NAMES = { [LogLevel.info]: "info", [LogLevel.warn]: "warn", [LogLevel.error]: "error" } as const;

/**
 * Matches the log messages that are printed by default. These report problems that the application has no other way to
 * notice:
 *
 * - Errors in the library's background work, which cannot be thrown to a caller.
 * - An unresolved name conflict.
 * - A snapshot path that points to the wrong kind of file.
 * - Lost query responses.
 * - Changes that were not saved at shutdown.
 *
 * Other errors are not printed, because they also occur in healthy applications, for example when a peer crashes.
 */
const MISTAKE = new RegExp([
  "^error library: ",
  `^warn (?:serf|library): (?=${LOST_RESPONSE})`,
  `^warn serf: (?=${NO_NAME_VOTES})`,
  `^error serf: (?=${SNAPSHOT_IGNORED})`,
  `^error agent: (?=${UNSAVED_CHANGES})`,
].join("|"));

/** The default `log` callback. */
function printMistakes(level: string, text: string): void {
  const line = `${level} ${text}`;
  if (MISTAKE.test(line)) ignoringWriteErrors(() => console.error(line.replace(MISTAKE, "serf-agent: ")));
}

/**
 * Creates the logger for a member or client.
 * @param log the application's callback.
 */
export function createLogger(log: Log = printMistakes): Logger {
  const write: Log = log === console.error ? (...line) => ignoringWriteErrors(() => log(...line)) : log;
  return {
    enabled: (level) => level >= LogLevel.info,
    log(level, text, lines = "") {
      if (level < LogLevel.info) return;
      const name = LEVEL_NAMES[level as keyof typeof LEVEL_NAMES];
      // Defer the application's callback, because it might throw or call back into the member.
      queueMicrotask(() => write(name, printableLine(text + lines)));
    },
  };
}
