import { attempt } from "../base/attempt.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { printableLine } from "../base/printable.ts";
import type { Log } from "./member_options.ts";

/** The names of the levels that a program receives. The others are only for the developers of Serf. */
const LEVEL_NAMES = { [LogLevel.info]: "info", [LogLevel.warn]: "warn", [LogLevel.error]: "error" } as const;

/**
 * The lines about mistakes in a program or its options, which no call can throw: the library's own errors, a name that
 * two members have and keep, and a snapshot path that names another kind of file. Also the lines about losses that the
 * program cannot see: responses to its queries, and changes that are not written at the end. The engine's other errors
 * also occur in a healthy program, such as when a member crashes.
 */
const MISTAKE =
  /^(?:error library: |warn (?:serf|library): (?=Lost the response)|warn serf: (?=No member answered which agent owns the name)|error serf: (?=The snapshot is not used)|error agent: (?=The last changes of))/;

/** The log of a program that passes none. */
function printMistakes(level: string, text: string): void {
  const line = `${level} ${text}`;
  // Deno throws if standard error is a closed pipe or on a full disk.
  if (MISTAKE.test(line)) attempt(() => console.error(line.replace(MISTAKE, "serf-agent: ")));
}

/** Creates the log of a member or a client. @param log the function of the program. */
export function createLogger(log: Log = printMistakes): Logger {
  return {
    enabled: (level) => level >= LogLevel.info,
    log(level, text, lines = "") {
      if (level < LogLevel.info) return;
      const name = LEVEL_NAMES[level as keyof typeof LEVEL_NAMES];
      // Called later, because the function can throw an error, or call the member.
      queueMicrotask(() => log(name, printableLine(text + lines)));
    },
  };
}
