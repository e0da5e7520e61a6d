/**
 * The agent's logger. It prints lines at or above the configured level. It also stores recent lines of every level for
 * `serf monitor`.
 */
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { printableLine, printableLines } from "../../base/printable.ts";
import { decodeText, encodeText } from "../../wire/text.ts";
import { shownLogLine } from "./log_format.ts";
import { LogRing } from "./log_ring.ts";

/** Maximum number of log lines to buffer during startup. When the buffer is full, the oldest lines are dropped. */
const GATE_LINES_MAX = 4_096;

/**
 * Maximum length of a log message, in characters. This bounds memory use, because recent messages are kept in memory
 * and may contain long names sent by other hosts.
 */
const TEXT_CHARS_MAX = 16_384;

/**
 * The logger for one agent.
 * ```
 * gated --openGate--> open --close--> closed
 * ```
 * Lines are buffered until {@linkcode openGate} is called. This way, the startup banner appears before the log. If
 * startup fails, the user sees only the error.
 */
export class AgentLogger implements Logger {
  /** Stores recent lines at all levels, for `serf monitor`. */
  readonly ring = new LogRing();
  /** The lowest level that is shown. A reload can change it. */
  level: LogLevel;
  /**
   * Called for each line at or above {@linkcode level}, even while printing is delayed or stopped. `text` does not
   * include the timestamp or level.
   */
  onShown: ((level: LogLevel, text: string) => void) | undefined = undefined;
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #write: (text: string) => void;
  readonly #format: typeof shownLogLine;
  #isClosed = false;
  // Lines buffered during startup, up to GATE_LINES_MAX. openGate() prints them and sets this field to undefined.
  #gated: string[] | undefined = [];

  /** @param write prints a line produced by `format`. */
  constructor(
    clock: Pick<Clock, "wallMs">,
    level: LogLevel,
    write: (text: string) => void,
    format: typeof shownLogLine = shownLogLine,
  ) {
    this.#clock = clock;
    this.level = level;
    this.#write = write;
    this.#format = format;
  }

  /** Always true, because `serf monitor` can later request lines of any level. */
  enabled(_level: LogLevel): boolean {
    return true;
  }

  log(level: LogLevel, text: string, lines = ""): void {
    const line = printableLine(shortened(text));
    const whole = lines === "" ? line : line + printableLines(shortened(lines));
    const shown = whole === text ? text : compact(whole);
    const wallMs = this.#clock.wallMs();
    this.ring.push(wallMs, level, shown);
    // Formatting a line takes 20 times as long as storing it. Most lines are never shown, so skip formatting those.
    if (level < this.level) return;
    this.onShown?.(level, shown);
    if (!this.#isClosed) this.#show(this.#format(wallMs, level, shown));
  }

  /** Like {@linkcode log}, but for messages that are expensive to build. `make` is only called if the line is read. */
  logLazily(level: LogLevel, make: () => string): void {
    if (level >= this.level) this.log(level, make());
    else this.ring.push(this.#clock.wallMs(), level, () => printableLine(shortened(make())));
  }

  /** Prints the buffered lines. From then on, lines are printed immediately. */
  openGate(): void {
    const gated = this.#gated;
    this.#gated = undefined;
    for (const text of gated ?? []) this.#write(text);
  }

  /** Stops printing log lines. New lines are still stored in {@linkcode ring} and passed to {@linkcode onShown}. */
  close(): void {
    this.#isClosed = true;
  }

  /** Shows a formatted line, or stores it until {@linkcode openGate} is called. */
  #show(line: string): void {
    if (this.#gated === undefined) return this.#write(line);
    if (this.#gated.push(line) > GATE_LINES_MAX) this.#gated.shift();
  }
}

function shortened(text: string): string {
  if (text.length <= TEXT_CHARS_MAX) return text;
  return `${compact(text.slice(0, TEXT_CHARS_MAX))}... (${text.length - TEXT_CHARS_MAX} more characters)`;
}

/**
 * Returns a copy of a string that uses less memory. Copying avoids two kinds of overhead in V8:
 * - A substring keeps the whole original string alive.
 * - The result of `replace()` is stored as a tree of fragments, which can be 25 times the size of the text.
 */
function compact(text: string): string {
  const bytes = encodeText(text);
  return decodeText(bytes, 0, bytes.length);
}
