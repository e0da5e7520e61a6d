/** Indexes DNS records by name and type. */
import { DEFAULT_WEIGHT } from "../base/service_copy.ts";
import { NamedRecord, type ZoneRecord } from "./names.ts";
import { RecordType } from "./query.ts";

export class RecordIndex {
  /** The records by type and name, in any order. */
  readonly #records = new Map<number, Map<string, ZoneRecord[]>>(
    [RecordType.A, RecordType.AAAA, RecordType.SRV].map((type) => [type, new Map()]),
  );
  /** For each name that has others below it: the number of its descendants' record lists. */
  readonly #ancestors = new Map<string, number>();
  /** For each name: the number of its records with a non-default weight. */
  readonly #weighted = new Map<string, number>();
  #recordCount = 0;

  /** The number of records and names. */
  get size(): number {
    return this.#records.values().reduce(
      (sum, { size }) => sum + size,
      this.#recordCount + this.#ancestors.size,
    );
  }

  /** True if the name has records, or names below it (RFC 8020). */
  has(name: string): boolean {
    return this.#ancestors.has(name) || this.#records.values().some((byName) => byName.has(name));
  }

  isWeighted(name: string): boolean {
    return this.#weighted.has(name);
  }

  /** The caller may change the order of the result. */
  get(name: string, type: number): ZoneRecord[] {
    return this.#records.get(type)?.get(name) ?? [];
  }

  add([name, record]: NamedRecord): void {
    const byName = this.#records.get(record.type)!;
    const records = byName.get(name);
    if (records === undefined) {
      byName.set(name, [record]);
      this.#tallyAncestors(name, 1);
    } else records.push(record);
    this.#tally(name, record, 1);
  }

  /**
   * Removes all records of some members. Goes through the records of a name only once, however many members it loses.
   * @param records equal to the ones that were added for these members.
   */
  remove(records: readonly NamedRecord[]): void {
    const members = new Set(records.map(([, { host }]) => host.member));
    const filtered = new Set<readonly ZoneRecord[]>();
    for (const [name, record] of records) {
      this.#tally(name, record, -1);
      const byName = this.#records.get(record.type)!;
      const all = byName.get(name);
      if (all === undefined || filtered.has(all)) continue;
      const rest = all.filter(({ host }) => !members.has(host.member));
      if (rest.length === 0) {
        byName.delete(name);
        this.#tallyAncestors(name, -1);
      } else {
        byName.set(name, rest);
        filtered.add(rest);
      }
    }
  }

  #tally(name: string, { weight }: ZoneRecord, change: 1 | -1): void {
    this.#recordCount += change;
    if (weight !== DEFAULT_WEIGHT) count(this.#weighted, name, change);
  }

  /** The ancestors of `a.b.tag` are `b.tag` and `tag`. */
  #tallyAncestors(name: string, change: 1 | -1): void {
    for (let at = name.indexOf(".") + 1; at > 0; at = name.indexOf(".", at) + 1) {
      count(this.#ancestors, name.slice(at), change);
    }
  }
}

function count(counts: Map<string, number>, name: string, change: number): void {
  const sum = (counts.get(name) ?? 0) + change;
  if (sum === 0) counts.delete(name);
  else counts.set(name, sum);
}
