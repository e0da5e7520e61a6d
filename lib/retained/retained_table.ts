/**
 * Holds the newest retained value (or deletion marker) for each event name. Members that receive the same entries end
 * up with identical tables.
 */
import { isNewer } from "../serf/event_log/newest_events.ts";
import type { RetainedEntry } from "./entry.ts";
import { hashRevision } from "./revision.ts";

export const VALUES_MAX = 256;
const DELETIONS_MAX = 1_024;

export class RetainedTable {
  /** A 32-bit hash of all entries. */
  digest = 0;
  readonly #entries = new Map<string, RetainedEntry>();

  /** The values, and the tombstones of deleted ones. */
  get entries(): RetainedEntry[] {
    return [...this.#entries.values()];
  }

  get values(): RetainedEntry[] {
    return this.entries.filter(({ isDeleted }) => !isDeleted);
  }

  get(name: string): RetainedEntry | undefined {
    return this.#entries.get(name);
  }

  valueOf(name: string): RetainedEntry | undefined {
    const entry = this.#entries.get(name);
    return entry?.isDeleted ? undefined : entry;
  }

  /**
   * Accepts the entries that are newer than the stored ones. Drops the oldest entries if a limit is exceeded.
   * @param entries must already be validated.
   */
  merge(entries: readonly RetainedEntry[]): { taken: RetainedEntry[]; dropped: RetainedEntry[] } {
    const newer = entries.filter((entry) => {
      const known = this.#entries.get(entry.name);
      if (known !== undefined && !isNewer(entry.revision, known.revision)) return false;
      if (known !== undefined) this.#remove(known);
      this.#entries.set(entry.name, entry);
      this.#toggle(entry);
      return true;
    });
    const dropped = newer.length === 0
      ? []
      : [...this.#trim(false, VALUES_MAX), ...this.#trim(true, DELETIONS_MAX)];
    return { taken: newer.filter((entry) => this.#entries.get(entry.name) === entry), dropped };
  }

  #trim(isDeleted: boolean, countMax: number): RetainedEntry[] {
    const same = this.entries.filter((entry) => entry.isDeleted === isDeleted);
    if (same.length <= countMax) return [];
    const oldest = same.sort((a, b) => b.revision.stamp - a.revision.stamp || (a.name < b.name ? -1 : 1))
      .slice(
        countMax,
      );
    for (const entry of oldest) this.#remove(entry);
    return oldest;
  }

  #remove(entry: RetainedEntry): void {
    this.#entries.delete(entry.name);
    this.#toggle(entry);
  }

  /** Adds an entry to the digest, or removes it. With XOR, both are the same, and the order does not matter. */
  #toggle({ revision }: RetainedEntry): void {
    this.digest = (this.digest ^ hashRevision(revision) % 2 ** 32) >>> 0;
  }
}
