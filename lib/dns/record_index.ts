/** Indexes DNS records by name and type. */
import { DEFAULT_WEIGHT } from "../base/service_copy.ts";
import { withAncestors, type ZoneRecord } from "./names.ts";
import { RecordType } from "./query.ts";

export class RecordIndex {
  /** The records by type and name, in any order. */
  readonly #records = new Map<number, Map<string, ZoneRecord[]>>(
    [RecordType.A, RecordType.AAAA, RecordType.SRV].map((type) => [type, new Map()]),
  );
  /** For each name that exists: the number of records at it and below it. */
  readonly #names = new Map<string, number>();
  /** For each name: the number of its records with a non-default weight. */
  readonly #weighted = new Map<string, number>();
  #recordCount = 0;

  /** The number of records and names. */
  get size(): number {
    return this.#recordCount + this.#names.size;
  }

  /** True if the name has records, or names below it (RFC 8020). */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  isWeighted(name: string): boolean {
    return this.#weighted.has(name);
  }

  /** The caller may change the order of the result. */
  get(name: string, type: number): ZoneRecord[] {
    return this.#records.get(type)?.get(name) ?? [];
  }

  add(record: ZoneRecord): void {
    const byName = this.#records.get(record.type)!;
    const records = byName.get(record.name);
    if (records === undefined) byName.set(record.name, [record]);
    else records.push(record);
    this.#tally(record, 1);
  }

  /** Goes through the records of a name only once, however many ports a member has. */
  remove(records: readonly ZoneRecord[]): void {
    for (const same of Map.groupBy(records, ({ type, name }) => `${type} ${name}`).values()) {
      const { type, name } = same[0]!;
      const byName = this.#records.get(type)!;
      const removed = new Set(same);
      const rest = byName.get(name)!.filter((record) => !removed.has(record));
      if (rest.length === 0) byName.delete(name);
      else byName.set(name, rest);
    }
    for (const record of records) this.#tally(record, -1);
  }

  #tally({ name, weight }: ZoneRecord, change: 1 | -1): void {
    this.#recordCount += change;
    for (const each of withAncestors(name)) count(this.#names, each, change);
    if (weight !== DEFAULT_WEIGHT) count(this.#weighted, name, change);
  }
}

function count(counts: Map<string, number>, name: string, change: number): void {
  const sum = (counts.get(name) ?? 0) + change;
  if (sum === 0) counts.delete(name);
  else counts.set(name, sum);
}
