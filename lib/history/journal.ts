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
/** How many of the entries can be user events. */
const EVENTS_MAX = 1_500;
/** The two limits above are enforced each time this many entries have been added. */
const TRIM_ENTRIES = 500;
/** When the file reaches this size, it is rewritten with the newest entries that fit in half the size. */
const FILE_BYTES_MAX = 2_000_000;
/** Larger files are not read. They cannot be history files, and could exhaust memory. */
const READ_BYTES_MAX = 4 * FILE_BYTES_MAX;
/** How long new entries are buffered before being written. They are lost if the process is killed. */
const FLUSH_MS = 1_000;
/**
 * How long updated counts are buffered before being written. If the process is killed, the file keeps the old counts.
 */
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
  /** Entries whose latest counts have not been written yet. Bounded by the number of open entries in a Tally. */
  readonly #changed = new Set<Entry>();
  readonly #recount = new Timer(() => this.#writeChanged());
  #isClosed = false;

  /**
   * Loads the entries from the agent's previous runs.
   * @param file undefined to keep the history in memory only.
   * @throws {Error} if the file is not a history file, or another agent may still be using it. The file is left
   *   untouched.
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

  get isStored(): boolean {
    return this.#file !== undefined;
  }

  /**
   * Returns the entries that overlap a period, oldest first. Both bounds are inclusive, in milliseconds since the Unix
   * epoch.
   */
  between(fromMs: number, toMs: number): Entry[] {
    return this.#entries.filter((entry) => lastMsOf(entry) >= fromMs && entry.atMs <= toMs);
  }

  /** The time of the oldest entry, or Infinity. It is not always the first entry, because a clock can be set back. */
  get beginMs(): number {
    return this.#entries.reduce((least, { atMs }) => Math.min(least, atMs), Infinity);
  }

  /** Adds an entry with the current time. */
  add(kind: EntryKind, about: string, detail = "", reason = ""): void {
    this.insert(createEntry(this.#clock.wallMs(), kind, about, detail, reason));
  }

  /** Adds an entry. If its count increases later, the caller must call {@linkcode onChanged}. */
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

  /** Starts writing the buffered entries now, so that a crash does not lose them. */
  flush(): void {
    this.#file?.flush();
  }

  /** Writes the remaining entries and closes the file, without waiting for either to finish. */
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

/** True if the last agent to write these entries recorded its start, but no clean shutdown. */
export function isUnfinished(entries: readonly Entry[]): boolean {
  return entries.findLast(({ kind }) => kind === "started" || kind === "stopped")?.kind === "started";
}

/**
 * Takes over a file written under a different node name. If that agent has stopped, it was probably renamed, as happens
 * when a container is recreated. Its observations of the cluster are still valid.
 * @returns the entries to keep.
 * @throws {Error} if the other agent may still be running.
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
