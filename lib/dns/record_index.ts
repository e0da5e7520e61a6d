/** Indexes DNS records by name and type. */
import { hashText } from "../base/seeded_random.ts";
import { DEFAULT_WEIGHT } from "../base/service_copy.ts";
import { NamedRecord, type ZoneRecord } from "./names.ts";
import { RecordType } from "./query.ts";

/** The names of each type are spread over this many maps, because growing one huge map stops the agent for 50 ms. */
const MAPS = 16;

/** The types of records, in the order in which ANY prefers them. Its answer has only one type (RFC 8482). */
export const TYPES: readonly number[] = [RecordType.A, RecordType.AAAA, RecordType.SRV];

/** A record is removed from a list of up to this length at once. */
const SHORT_LIST = 8;

/** The members that a list loses. The records from `end` on were added since, and stay. */
interface Removal {
  readonly name: string;
  readonly members: Set<string>;
  readonly end: number;
}

export class RecordIndex {
  /** The records by name, in any order. See {@linkcode RecordIndex.#mapOf}. */
  readonly #records = new Map<number, Map<string, ZoneRecord[]>>();
  /** For each name that has others below it: the number of its descendants' record lists. */
  readonly #ancestors = new Map<string, number>();
  /** For each name: the number of its records with a non-default weight. */
  readonly #weighted = new Map<string, number>();
  readonly #removals = new Map<readonly ZoneRecord[], Removal>();
  /** The number of records and record lists. */
  #count = 0;

  /** The number of records and names. */
  get size(): number {
    return this.#count + this.#ancestors.size;
  }

  /** True if the name has records, or names below it (RFC 8020). */
  has(name: string): boolean {
    return this.#ancestors.has(name) || TYPES.some((type) => this.#mapOf(name, type).has(name));
  }

  isWeighted(name: string): boolean {
    return this.#weighted.has(name);
  }

  /** The caller may change the order of the result. */
  get(name: string, type: number): ZoneRecord[] {
    return TYPES.includes(type) && this.#mapOf(name, type).get(name) || [];
  }

  /**
   * Replaces one member's records. Leaves its unchanged names alone, because the garbage of a large index would take
   * a long pause to collect. Call {@linkcode compact} before you read the index, or replace these records again.
   */
  replace(before: readonly NamedRecord[], after: readonly NamedRecord[]): void {
    const isUnchanged = unchangedNames(before, after);
    for (const record of before) if (!isUnchanged(record[0])) this.#remove(record);
    for (const record of after) if (!isUnchanged(record[0])) this.#add(record);
  }

  /** Finishes the removals. Goes through a long list only once, however many members it loses. */
  compact(): void {
    for (const [records, removal] of this.#removals) this.#apply(records, removal);
    this.#removals.clear();
  }

  #add([name, record]: NamedRecord): void {
    const byName = this.#mapOf(name, record.type);
    const records = byName.get(name);
    if (records === undefined) {
      byName.set(name, [record]);
      this.#tallyList(name, 1);
    } else records.push(record);
    this.#tally(name, record, 1);
  }

  #remove([name, record]: NamedRecord): void {
    this.#tally(name, record, -1);
    const records = this.#mapOf(name, record.type).get(name);
    if (records === undefined) return;
    const removal = this.#removals.get(records) ?? { name, members: new Set(), end: records.length };
    removal.members.add(record.host.member);
    if (records.length > SHORT_LIST) this.#removals.set(records, removal);
    else this.#apply(records, removal);
  }

  #apply(records: readonly ZoneRecord[], { name, members, end }: Removal): void {
    const byName = this.#mapOf(name, records[0]!.type);
    const rest = records.filter(({ host }, i) => i >= end || !members.has(host.member));
    if (rest.length > 0) byName.set(name, rest);
    else {
      byName.delete(name);
      this.#tallyList(name, -1);
    }
  }

  #mapOf(name: string, type: number): Map<string, ZoneRecord[]> {
    const key = type * MAPS + hashText(name) % MAPS;
    if (!this.#records.has(key)) this.#records.set(key, new Map());
    return this.#records.get(key)!;
  }

  #tally(name: string, { weight }: ZoneRecord, change: 1 | -1): void {
    this.#count += change;
    if (weight !== DEFAULT_WEIGHT) count(this.#weighted, name, change);
  }

  /** Counts a list, also at the ancestors of its name. The ancestors of `a.b.tag` are `b.tag` and `tag`. */
  #tallyList(name: string, change: 1 | -1): void {
    this.#count += change;
    for (let at = name.indexOf(".") + 1; at > 0; at = name.indexOf(".", at) + 1) {
      count(this.#ancestors, name.slice(at), change);
    }
  }
}

function unchangedNames(
  before: readonly NamedRecord[],
  after: readonly NamedRecord[],
): (name: string) => boolean {
  if (before.length === 0 || after.length === 0) return () => false;
  const [old, current] = [contentsOf(before), contentsOf(after)];
  return (name) => old.get(name) === current.get(name);
}

function contentsOf(records: readonly NamedRecord[]): Map<string, string> {
  const contents = new Map<string, string>();
  for (const [name, { type, host, port, weight }] of records) {
    const content = type === RecordType.SRV ? `${host.addressName} ${port} ${weight} ` : host.addressName;
    contents.set(name, (contents.get(name) ?? "") + content);
  }
  return contents;
}

function count(counts: Map<string, number>, name: string, change: number): void {
  const sum = (counts.get(name) ?? 0) + change;
  if (sum === 0) counts.delete(name);
  else counts.set(name, sum);
}
