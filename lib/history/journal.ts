/** Keeps an agent's most recent history entries in memory, and also on disk if the agent has a history file. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel, type Storage } from "../base/ports.ts";
import { StateFile } from "../base/state_file.ts";
import { Timer } from "../base/timer_heap.ts";
import { createEntry, type Entry, type EntryKind, isOwn, lastMsOf } from "./entry.ts";
import { isEvent, limitEvents } from "./event_share.ts";
import { decodeHistoryFile, encodeEntry, encodeHistoryFile, NO_HISTORY } from "./history_file.ts";

/** The number of entries that are kept. Each needs about 60 bytes in the file, and 200 in memory. */
const ENTRIES_MAX = 10_000;
/** User events can have this many of them. */
const EVENTS_MAX = 1_500;
/** The number of entries that are added before the two limits are applied again. */
const TRIM_ENTRIES = 500;
/** The size at which the file is written anew, in bytes. It then has the newest entries that fit into half of this. */
const FILE_BYTES_MAX = 2_000_000;
/** A larger file is not read. It cannot be a history, and could fill the memory. */
const READ_BYTES_MAX = 4 * FILE_BYTES_MAX;
/** New entries are collected for this time before they are written. If the process is killed, they are lost. */
const FLUSH_MS = 1_000;
/** Counts that have grown are written after this time. If the process is killed, the file has the lower counts. */
const RECOUNT_MS = 10_000;

/** The file of a journal, and the name of the node that writes it. */
export interface JournalFile {
  readonly storage: Storage;
  readonly node: string;
}

export class Journal {
  readonly #clock: Clock;
  readonly #file: StateFile | undefined;
  /** The oldest entry comes first. */
  #entries: Entry[] = [];
  #addedSinceTrim = 0;
  /** The entries whose counts the file does not have yet. These are at most the open entries of a Tally. */
  readonly #changed = new Set<Entry>();
  readonly #recount = new Timer(() => this.#writeChanged());
  #isClosed = false;

  /**
   * Reads the entries of earlier runs.
   * @param file undefined to keep the history in memory only.
   * @throws {Error} if the file is not a history, or if another agent can still be using it. The file is not changed.
   */
  constructor(clock: Clock, logger: Logger, file?: JournalFile) {
    this.#clock = clock;
    if (file === undefined) return;
    const { storage, node } = file;
    if (storage.size > READ_BYTES_MAX) {
      throw new Error(`${NO_HISTORY}: the limit is ${READ_BYTES_MAX / 1e6} MB`);
    }
    const found = decodeHistoryFile(storage.read());
    const isOthers = found.node !== undefined && found.node !== node;
    this.#trim(isOthers ? takeOver(found.node, found.entries, file, logger) : found.entries);
    const log = new LogLimiter(clock, logger, 1, 1 / 600);
    this.#file = new StateFile(clock, storage, {
      flushMs: FLUSH_MS,
      content: () => encodeHistoryFile(node, this.#entries.slice(-ENTRIES_MAX), FILE_BYTES_MAX / 2),
      bytesMax: () => FILE_BYTES_MAX,
      onWritten(_mode, error): void {
        if (error !== undefined) {
          log.log(LogLevel.warn, `agent: Failed to write the history: ${error.message}`);
        }
      },
    });
    if (!found.isWhole || found.node !== node) this.#file.outdate();
  }

  /**
   * Returns the entries that touch a period, the oldest first. Both limits are milliseconds since the Unix epoch, and
   * belong to the period.
   */
  between(fromMs: number, toMs: number): Entry[] {
    return this.#entries.filter((entry) => lastMsOf(entry) >= fromMs && entry.atMs <= toMs);
  }

  /** The time of the oldest entry, or Infinity. It is not always the first entry, because a clock can be set back. */
  get beginMs(): number {
    return this.#entries.reduce((least, { atMs }) => Math.min(least, atMs), Infinity);
  }

  /** Adds an entry with the present time. */
  add(kind: EntryKind, about: string, detail = "", reason = ""): void {
    this.insert(createEntry(this.#clock.wallMs(), kind, about, detail, reason));
  }

  /** Adds an entry. If its count grows later, the caller calls {@linkcode onChanged}. */
  insert(entry: Entry): void {
    this.#entries.push(entry);
    if (++this.#addedSinceTrim >= TRIM_ENTRIES) this.#trim(this.#entries);
    this.#file?.append(encodeEntry(entry));
  }

  onChanged(entry: Entry): void {
    if (this.#file === undefined || this.#isClosed) return;
    this.#changed.add(entry);
    if (!this.#recount.armed) this.#clock.arm(this.#recount, RECOUNT_MS);
  }

  /** Begins to write the new entries now, so that a crash does not lose them. */
  flush(): void {
    this.#file?.flush();
  }

  /** Begins to write the last entries, and to close the file. */
  close(): void {
    this.#isClosed = true;
    this.#clock.disarm(this.#recount);
    this.#writeChanged();
    this.#file?.close();
  }

  #writeChanged(): void {
    for (const entry of this.#changed) this.#file?.append(encodeEntry(entry));
    this.#changed.clear();
  }

  #trim(entries: readonly Entry[]): void {
    this.#entries = limitEvents(entries, EVENTS_MAX).slice(-ENTRIES_MAX);
    this.#addedSinceTrim = 0;
  }
}

/** True if the last agent that wrote these entries has started, and has not stopped in an orderly way. */
export function isUnfinished(entries: readonly Entry[]): boolean {
  return entries.findLast(({ kind }) => kind === "started" || kind === "stopped")?.kind === "started";
}

/**
 * Handles the file of a node with another name. If that agent has stopped, it was probably renamed, as happens when a
 * container is created again. What it saw of the cluster is still true.
 * @returns the entries to keep.
 * @throws {Error} if the other agent can still be running.
 */
function takeOver(other: string, entries: readonly Entry[], file: JournalFile, logger: Logger): Entry[] {
  const name = JSON.stringify(other.slice(0, 128));
  const advice = "Give each agent its own history_path";
  if (isUnfinished(entries)) {
    throw new Error(`it belongs to the node ${name}. ${advice}, or remove the file if this node was renamed`);
  }
  const text =
    `agent: The history in ${file.storage.path} was written by the node ${name}. This agent is taking ` +
    `over the file and discarding that node's entries about itself. ${advice}, unless this node was renamed`;
  logger.log(LogLevel.warn, text);
  return entries.filter((entry) => isEvent(entry) || !isOwn(entry.kind) && entry.about !== file.node);
}
