import { type Logger, LogLevel } from "../base/ports.ts";
import { printableLine } from "../base/printable.ts";
import type { Log } from "./member_options.ts";

/** The names of the levels that a program receives. The others are only for the developers of Serf. */
const LEVEL_NAMES = { [LogLevel.info]: "info", [LogLevel.warn]: "warn", [LogLevel.error]: "error" } as const;

/**
 * The log of a program that passes none. The library's own errors are mistakes in the program or its options, and no call
 * can throw them. The engine's errors also occur in a healthy program, for example when another member crashes.
 */
function printMistakes(_level: string, text: string): void {
  if (text.startsWith("library: ")) console.error(`serf-agent: ${text.slice("library: ".length)}`);
}

/** Creates the log of a member or a client. @param log the function of the program. */
export function createLogger(log: Log = printMistakes): Logger {
  const lowest = log === printMistakes ? LogLevel.error : LogLevel.info;
  return {
    enabled: (level) => level >= lowest,
    log(level, text, lines = "") {
      if (level < lowest) return;
      const name = LEVEL_NAMES[level as keyof typeof LEVEL_NAMES];
      // Called later, because the function can throw an error, or call the member.
      queueMicrotask(() => log(name, printableLine(text + lines)));
    },
  };
}
