/**
 * Formats what an agent prints to standard output: log lines and messages for the user. See interfaces.md 2.6 and 2.7.
 */
import { type Clock, LogLevel } from "../../base/ports.ts";
import { printableText } from "../../base/printable.ts";
import type { Ui } from "../../platform/platform.ts";
import { LOG_LEVEL_NAMES, type LogFormat, shownLogLine } from "./log_format.ts";

/**
 * The systemd journal priority for each log level. The journal reads the priority from a line prefix such as `<4>`. See
 * sd-daemon(3).
 */
const PRIORITIES: Readonly<Record<LogLevel, number>> = {
  [LogLevel.trace]: 7,
  [LogLevel.debug]: 7,
  [LogLevel.info]: 6,
  [LogLevel.warn]: 4,
  [LogLevel.error]: 3,
};

/** Log level names for JSON output, indexed by level. */
const JSON_LEVELS = ["trace", "debug", "info", "warn", "error"] as const;

/** Formats output for a terminal, for the systemd journal, or as JSON. */
export class AgentOutput {
  /** The format of the output. It stays `text` until the configuration is known. */
  format: LogFormat = "text";
  readonly #ui: Ui;
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #isJournal: boolean;

  constructor(ui: Ui, clock: Pick<Clock, "wallMs">) {
    this.#ui = ui;
    this.#clock = clock;
    this.#isJournal = ui.isJournal;
  }

  /** Prints a message for the user, prefixed with `==> `. */
  say(text: string, level: LogLevel = LogLevel.info): void {
    const line = printableText(text);
    const shown = this.format === "json" ? jsonLine(this.#clock.wallMs(), level, line) : `==> ${line}`;
    this.#ui.out(this.#withPriority(level, shown));
  }

  /** Prints text verbatim, such as the banner. Prints nothing in JSON mode. */
  show(text: string): void {
    if (this.format === "text") this.#ui.out(text);
  }

  /**
   * Formats a log line, including the trailing newline.
   * @param wallMs milliseconds since the epoch.
   */
  logLine(wallMs: number, level: LogLevel, text: string): string {
    if (this.format === "json") return this.#withPriority(level, jsonLine(wallMs, level, text));
    if (!this.#isJournal) return shownLogLine(wallMs, level, text);
    // Omit the timestamp, because the journal adds its own.
    return this.#withPriority(level, `[${LOG_LEVEL_NAMES[level]}] ${text.trimEnd()}`);
  }

  #withPriority(level: LogLevel, text: string): string {
    if (!this.#isJournal) return `${text}\n`;
    const priority = `<${PRIORITIES[level]}>`;
    return `${priority}${text.replaceAll("\n", `\n${priority}`)}\n`;
  }
}

function jsonLine(wallMs: number, level: LogLevel, text: string): string {
  return JSON.stringify({
    time: new Date(wallMs).toISOString(),
    level: JSON_LEVELS[level],
    message: text.trimEnd(),
  });
}
