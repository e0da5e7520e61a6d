/**
 * Collapses recurring incidents into a few entries with counts, so that they do not crowd out the rest of the history.
 */
import { setNewest } from "../base/newest_entries.ts";
import type { Clock } from "../base/ports.ts";
import { createEntry, type Entry, type EntryKind, OTHER_NAMES } from "./entry.ts";
import type { Journal } from "./journal.ts";

type CountedEntry = Entry & { count: number; lastMs: number; longestMs?: number };

/** Maximum period that one entry covers, so that a query for one night includes few occurrences from outside it. */
const SPAN_MS = 3_600_000;
/** After a gap this long, a repeat counts as a new incident. */
export const BREAK_MS = 600_000;
/** Maximum number of entries that can be accumulating counts at once. */
const OPEN_MAX = 128;

const MINUTE_MS = 60_000;
/** Maximum number of user event names per minute that get their own entry. The remaining names share one entry. */
const NAMES_MAX = 16;
/** The maximum length of the name of a user event in the history, in characters. */
const NAME_CHARS_MAX = 64;

export class Tally {
  readonly #clock: Clock;
  readonly #journal: Journal;
  /** The entries that are still accumulating counts, by key. At most OPEN_MAX. */
  readonly #open = new Map<string, CountedEntry>();
  /** The user event entries for the current {@linkcode #minute}, by name. At most NAMES_MAX + 1. */
  readonly #events = new Map<string | undefined, CountedEntry>();
  #minute = NaN;

  constructor(clock: Clock, journal: Journal) {
    this.#clock = clock;
    this.#journal = journal;
  }

  /**
   * Counts one occurrence.
   * @param variant occurrences share an entry if they have the same kind, subject and variant. The entry keeps the
   *   first `detail`.
   * @param lengthMs the duration of a pause.
   */
  count(kind: EntryKind, about: string, detail: string, variant = detail, lengthMs?: number): void {
    const nowMs = Math.round(this.#clock.wallMs());
    const entry = this.#entryFor(nowMs, kind, about, detail, variant);
    if (lengthMs !== undefined) entry.longestMs = Math.max(entry.longestMs ?? 0, Math.round(lengthMs));
    this.#raise(entry, nowMs);
  }

  /** Counts several occurrences at once. @param amount at least 1. */
  add(kind: EntryKind, about: string, detail: string, amount: number): void {
    const nowMs = Math.round(this.#clock.wallMs());
    this.#raise(this.#entryFor(nowMs, kind, about, detail, detail), nowMs, amount);
  }

  /**
   * Counts a user event by name and minute. This runs for every event, so repeats avoid creating entries or strings.
   */
  countEvent(name: string): void {
    const nowMs = Math.round(this.#clock.wallMs());
    const minute = Math.floor(nowMs / MINUTE_MS);
    if (minute !== this.#minute) this.#events.clear();
    this.#minute = minute;
    const short = eventName(name);
    const key = this.#events.size < NAMES_MAX || this.#events.has(short) ? short : undefined;
    let entry = this.#events.get(key);
    if (entry === undefined) {
      entry = counted(nowMs, "user-event", key ?? "", key === undefined ? OTHER_NAMES : "");
      this.#events.set(key, entry);
    }
    this.#raise(entry, nowMs);
  }

  /** Returns the open entry for this kind, subject and variant, or creates a new one. */
  #entryFor(nowMs: number, kind: EntryKind, about: string, detail: string, variant: string): CountedEntry {
    const key = JSON.stringify([kind, about, variant]);
    const open = this.#open.get(key);
    const isRepeat = open !== undefined && nowMs >= open.lastMs && nowMs - open.lastMs <= BREAK_MS &&
      nowMs - open.atMs < SPAN_MS;
    const entry = isRepeat ? open : counted(nowMs, kind, about, detail);
    setNewest(this.#open, key, entry, OPEN_MAX);
    return entry;
  }

  #raise(entry: CountedEntry, nowMs: number, amount = 1): void {
    entry.count += amount;
    entry.lastMs = Math.max(entry.lastMs, nowMs);
    if (entry.count === amount) this.#journal.insert(entry);
    else this.#journal.onChanged(entry);
  }
}

/** Returns the name that a user event has in the history. */
export function eventName(name: string): string {
  return name.length > NAME_CHARS_MAX ? `${name.slice(0, NAME_CHARS_MAX)}...` : name;
}

function counted(nowMs: number, kind: EntryKind, about: string, detail: string): CountedEntry {
  return { ...createEntry(nowMs, kind, about, detail), count: 0, lastMs: nowMs };
}
