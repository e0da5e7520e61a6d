/** An in-memory logger for simulated nodes. */
import type { Logger } from "../base/ports.ts";
import { LogLevel } from "../base/ports.ts";
import type { SimClock } from "./sim_clock.ts";

const LINES_MAX = 500;

/** Keeps the last log lines of one simulated node, including lines from before a restart. Tests search these lines. */
export class SimLogger implements Logger {
  // At most LINES_MAX lines.
  readonly #lines: string[] = [];
  readonly #clock: SimClock;
  readonly #level: LogLevel;

  constructor(clock: SimClock, level: LogLevel) {
    this.#clock = clock;
    this.#level = level;
  }

  enabled(level: LogLevel): boolean {
    return level >= this.#level;
  }

  log(level: LogLevel, text: string): void {
    if (level < this.#level) return;
    if (this.#lines.length === LINES_MAX) this.#lines.shift();
    const name = Object.keys(LogLevel)[level]!.toUpperCase();
    this.#lines.push(`${(this.#clock.nowMs() / 1000).toFixed(3)} [${name}] ${text}`);
  }

  /** The last log lines, oldest first: `12.345 [WARN] memberlist: ...`, with the virtual time in seconds. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  count(pattern: RegExp): number {
    return this.#lines.filter((line) => pattern.test(line)).length;
  }
}
