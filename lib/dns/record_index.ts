/** Indexes DNS records by name and type. */
import { hashText } from "../base/seeded_random.ts";
import { DEFAULT_WEIGHT } from "../base/service_copy.ts";
import { NamedRecord, type ZoneRecord } from "./names.ts";
import { RecordType } from "./query.ts";

/** The names of each type are spread over this many maps, because growing one huge map stops the agent for 50 ms. */
const MAPS = 16;

/** The types of records, in the order in which ANY prefers them. Its answer has only one type (RFC 8482). */
export const TYPES: readonly number[] = [RecordType.A, RecordType.AAAA, RecordType.SRV];

export class RecordIndex {
  /** The records by name, in any order. See {@linkcode RecordIndex.#mapOf}. */
  readonly #records = new Map<number, Map<string, ZoneRecord[]>>();
  /** For each name that has others below it: the number of its descendants' record lists. */
  readonly #ancestors = new Map<string, number>();
  /** For each name: the number of its records with a non-default weight. */
  readonly #weighted = new Map<string, number>();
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

  add([name, record]: NamedRecord): void {
    const byName = this.#mapOf(name, record.type);
    const records = byName.get(name);
    if (records === undefined) {
      byName.set(name, [record]);
      this.#tallyList(name, 1);
    } else records.push(record);
    this.#tally(name, record, 1);
  }

  /**
   * Starts to remove some members. Goes through the records of a name only once, however many members it loses.
   * @returns a function to call with each record that was added for these members, before anything else is added.
   */
  removalOf(members: ReadonlySet<string>): (record: NamedRecord) => void {
    const filtered = new Set<readonly ZoneRecord[]>();
    return ([name, record]) => {
      this.#tally(name, record, -1);
      const byName = this.#mapOf(name, record.type);
      const all = byName.get(name);
      if (all === undefined || filtered.has(all)) return;
      const rest = all.filter(({ host }) => !members.has(host.member));
      if (rest.length === 0) {
        byName.delete(name);
        this.#tallyList(name, -1);
      } else {
        byName.set(name, rest);
        filtered.add(rest);
      }
    };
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

function count(counts: Map<string, number>, name: string, change: number): void {
  const sum = (counts.get(name) ?? 0) + change;
  if (sum === 0) counts.delete(name);
  else counts.set(name, sum);
}
