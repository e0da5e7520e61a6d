/** A ring buffer of recent log lines at all levels, used by `serf monitor`. See interfaces.md 2.7. */
import { assert } from "../../base/assert.ts";
import type { LogLevel } from "../../base/ports.ts";
import { formatLogLine } from "./log_format.ts";

/** An unformatted log line. Formatting is deferred because most stored lines are never read. */
interface Entry {
  readonly wallMs: number;
  readonly level: LogLevel;
  /** The text, or a function that builds it when the line is first read. */
  text: string | (() => string);
}

interface Subscriber {
  readonly level: LogLevel;
  readonly listener: (line: string) => void;
}

/** Stores recent log lines and forwards new ones to subscribers. */
export class LogRing {
  readonly #capacity: number;
  // The stored lines, oldest first. Holds at most `#capacity` lines.
  readonly #entries: Entry[] = [];
  // One entry per active `monitor` RPC request.
  readonly #subscribers = new Set<Subscriber>();

  /** @param capacity how many lines to keep. Must be at least 1. */
  constructor(capacity = 512) {
    assert(capacity >= 1, "a ring holds something");
    this.#capacity = capacity;
  }

  get subscriberCount(): number {
    return this.#subscribers.size;
  }

  /** Adds a line. @param wallMs milliseconds since the epoch. */
  push(wallMs: number, level: LogLevel, text: Entry["text"]): void {
    const entry = { wallMs, level, text };
    if (this.#entries.push(entry) > this.#capacity) this.#entries.shift();
    if (this.#subscribers.size === 0) return;
    let line: string | undefined;
    // Iterate over a copy, because a listener may add or remove subscribers.
    for (const subscriber of [...this.#subscribers]) {
      if (level >= subscriber.level && this.#subscribers.has(subscriber)) {
        line ??= lineOf(entry);
        subscriber.listener(line);
      }
    }
  }

  /**
   * Replays the stored lines to `listener`, oldest first, and then forwards new lines. Lines below `level` are skipped.
   * @returns a function that removes the listener.
   */
  subscribe(level: LogLevel, listener: (line: string) => void): () => void {
    const backlog = this.#entries
      .filter((entry) => entry.level >= level)
      .map(lineOf);
    for (const line of backlog) listener(line);
    const subscriber: Subscriber = { level, listener };
    this.#subscribers.add(subscriber);
    return () => this.#subscribers.delete(subscriber);
  }
}

function lineOf(entry: Entry): string {
  if (typeof entry.text !== "string") entry.text = entry.text();
  return formatLogLine(entry.wallMs, entry.level, entry.text);
}
