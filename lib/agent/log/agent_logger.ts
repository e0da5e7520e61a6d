/** The agent's log. Users see the lines of the chosen level and above. `serf monitor` can show all levels. */
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { printableLine, printableLines } from "../../base/printable.ts";
import { decodeText, encodeText } from "../../wire/text.ts";
import { shownLogLine } from "./log_format.ts";
import { LogRing } from "./log_ring.ts";

/**
 * The maximum number of lines that wait for {@linkcode AgentLogger.openGate}. If there are more, the oldest are
 * dropped.
 */
const GATE_LINES_MAX = 4_096;

/**
 * The maximum length of a log message, in characters. A message can contain a long name from another host, and the
 * agent keeps its most recent messages in memory.
 */
const TEXT_CHARS_MAX = 16_384;

/**
 * One agent's log.
 * ```
 * gated --openGate--> open --close--> closed
 * ```
 * While the log is gated, lines wait. {@linkcode openGate} then shows them. So the user first sees the banner, or only
 * the error that prevents the start.
 */
export class AgentLogger implements Logger {
  /** Stores the last lines of all levels, for `serf monitor`. */
  readonly ring = new LogRing();
  /** The lowest level that is shown. A reload can change it. */
  level: LogLevel;
  /**
   * Called for each line of at least {@linkcode level}, even if the line waits for {@linkcode openGate} or the log is
   * closed. `text` has no time and no level.
   */
  onShown: ((level: LogLevel, text: string) => void) | undefined = undefined;
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #write: (text: string) => void;
  readonly #format: typeof shownLogLine;
  #isClosed = false;
  // The lines that wait for openGate(), at most GATE_LINES_MAX. Undefined after openGate().
  #gated: string[] | undefined = [];

  /** @param write prints a line that `format` has returned. */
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
    // Most lines are not shown. They are not formatted, because formatting a line takes 20 times as long as storing it.
    if (level < this.level) return;
    this.onShown?.(level, shown);
    if (!this.#isClosed) this.#show(this.#format(wallMs, level, shown));
  }

  /** Like {@linkcode log}, for a text that takes long to make. `make` is called when the line is read, if ever. */
  logLazily(level: LogLevel, make: () => string): void {
    if (level >= this.level) this.log(level, make());
    else this.ring.push(this.#clock.wallMs(), level, () => printableLine(shortened(make())));
  }

  /** Shows the waiting lines. Later lines are shown at once. */
  openGate(): void {
    const gated = this.#gated;
    this.#gated = undefined;
    for (const text of gated ?? []) this.#write(text);
  }

  /**
   * Stops the output of log lines. New lines are still stored in {@linkcode ring} and passed to {@linkcode onShown}.
   */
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
 * A copy that needs only the memory of its characters. For a slice, V8 keeps the whole string. For the result of a
 * replacement, it keeps a tree of the parts, which can be 25 times as large as the text.
 */
function compact(text: string): string {
  const bytes = encodeText(text);
  return decodeText(bytes, 0, bytes.length);
}
