/**
 * The history of an agent: the newest entries in memory, and in a file if the agent has one. The first line of the file
 * is the version of its format. Each other line is an entry.
 */
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel, type Storage } from "../../base/ports.ts";
import { StateFile } from "../../base/state_file.ts";
import { createEntry, type Entry, type EntryKind, fromArray, toArray } from "./entry.ts";

const FORMAT_LINE = "serf-history 1\n";
/** The number of entries that are kept. Each needs about 60 bytes in the file, and 200 in memory. */
const ENTRIES_MAX = 10_000;
/** The size at which the file is written anew, in bytes. It then has the newest entries that fit into half of this. */
const FILE_BYTES_MAX = 2_000_000;
/** A larger file is not read. It is no history, and could fill the memory. */
const READ_BYTES_MAX = 4 * FILE_BYTES_MAX;
/** Entries are collected for this time before they are written. If the process is killed, these entries are lost. */
const FLUSH_MS = 1_000;

/** The error for a file of something else. It does not quote the file, which can be secret. */
const NO_HISTORY = "the file has no history that this version can read";

const encoder = new TextEncoder();

export class Journal {
  readonly #clock: Clock;
  readonly #file: StateFile | undefined;
  /** The oldest entry first. */
  #entries: Entry[] = [];

  /**
   * Reads the entries of earlier runs.
   * @param storage the file; undefined to keep the history in memory only.
   * @throws {Error} if the file is no history. It is not changed.
   */
  constructor(clock: Clock, logger: Logger, storage?: Storage) {
    this.#clock = clock;
    if (storage === undefined) return;
    if (storage.size > READ_BYTES_MAX) {
      throw new Error(`${NO_HISTORY}: the limit is ${READ_BYTES_MAX / 1e6} MB`);
    }
    const log = new LogLimiter(clock, logger, 1, 1 / 600);
    this.#file = new StateFile(clock, storage, {
      flushMs: FLUSH_MS,
      content: () => encoder.encode(FORMAT_LINE + newestLines(this.#entries)),
      bytesMax: () => FILE_BYTES_MAX,
      onWritten(_mode, error): void {
        if (error !== undefined) {
          log.log(LogLevel.warn, `agent: Failed to write the history: ${error.message}`);
        }
      },
    });
    // After a power failure, a file can have zeros where text was written.
    const text = new TextDecoder().decode(storage.read()).replaceAll("\0", "");
    if (FORMAT_LINE.startsWith(text)) this.#file.outdate();
    else if (text.startsWith(FORMAT_LINE)) this.#read(text);
    else throw new Error(NO_HISTORY);
  }

  /** The entries of a period, the oldest first. Both limits are milliseconds since the Unix epoch, and included. */
  between(fromMs: number, toMs: number): Entry[] {
    return this.#entries.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  }

  /** The time of the oldest entry; Infinity if there is none. It is not always the first, because clocks are set. */
  get beginMs(): number {
    return this.#entries.reduce((least, { atMs }) => Math.min(least, atMs), Infinity);
  }

  add(kind: EntryKind, about: string, detail = ""): void {
    const entry = createEntry(this.#clock.wallMs(), kind, about, detail);
    this.#entries.push(entry);
    if (this.#entries.length > 1.25 * ENTRIES_MAX) this.#entries = this.#entries.slice(-ENTRIES_MAX);
    this.#file?.append(encoder.encode(lineOf(entry)));
  }

  /** Begins to write the entries now, so that a crash cannot take them with it. */
  flush(): void {
    this.#file?.flush();
  }

  /** Begins to write the last entries, and to close the file. */
  close(): void {
    this.#file?.close();
  }

  #read(text: string): void {
    const lines = text.slice(FORMAT_LINE.length).split("\n");
    // After a crash, the last line can be incomplete. Without this check, the next entry would continue it.
    if (lines.pop() !== "") this.#file?.outdate();
    const entries = lines.map(parse);
    this.#entries = entries.filter((entry) => entry !== undefined).slice(-ENTRIES_MAX);
  }
}

function lineOf(entry: Entry): string {
  return JSON.stringify(toArray(entry)) + "\n";
}

function parse(line: string): Entry | undefined {
  try {
    return fromArray(JSON.parse(line));
  } catch {
    return undefined;
  }
}

/** The lines of the newest entries that fit into half of the file. */
function newestLines(entries: readonly Entry[]): string {
  const lines = entries.slice(-ENTRIES_MAX).map(lineOf);
  let bytes = FILE_BYTES_MAX / 2;
  return lines.slice(lines.findLastIndex((line) => (bytes -= encoder.encode(line).length) < 0) + 1).join("");
}
