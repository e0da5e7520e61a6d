/**
 * Deduplicates the member records in a simulated cluster. A cluster of 1,000 members holds a million records, most of
 * them duplicates. Records are never mutated, so identical ones can safely be shared.
 */
import type { RecordMap } from "../base/ports.ts";

/** The maximum number of distinct shared records per member. */
const VARIANTS_MAX = 15;
/** The `#places` value for a record that is not shared with other tables. */
const OWN = 255;

/** The shared records about one member. */
interface Variants<T> {
  readonly name: string;
  /** The index of the member in the arrays of each {@linkcode SharedRecordMap}. */
  readonly id: number;
  /** At most {@linkcode VARIANTS_MAX} records. A record is never removed. */
  readonly records: T[];
}

/** The shared records of one kind of table. */
export class SharedRecords<T extends object> {
  // One entry for each name that any member has heard of.
  readonly #byName = new Map<string, Variants<T>>();
  readonly #byId: Variants<T>[] = [];

  find(name: string): Variants<T> | undefined {
    return this.#byName.get(name);
  }

  at(id: number): Variants<T> {
    return this.#byId[id]!;
  }

  /** Like {@linkcode find}, but adds an unknown name. */
  of(name: string): Variants<T> {
    let variants = this.#byName.get(name);
    if (variants === undefined) {
      variants = { name, id: this.#byId.length, records: [] };
      this.#byName.set(name, variants);
      this.#byId.push(variants);
    }
    return variants;
  }
}

/** Called after the record of `name` was added, replaced or removed. */
export type RecordWatcher = (name: string, isRemoved: boolean) => void;

/** The records of one table. For a shared record, the table stores only its number. */
export class SharedRecordMap<T extends object> implements RecordMap<T> {
  readonly #shared: SharedRecords<T>;
  readonly #localName: string;
  readonly #onChange: RecordWatcher | undefined;
  /** Indexed by name ID. Each entry is 0 (no record), {@linkcode OWN}, or a shared record's index plus one. */
  #places = new Uint8Array(0);
  readonly #own = new Map<string, T>();
  /** The ids of all names, in the order in which they were added. */
  #order = new Uint32Array(0);
  #size = 0;

  /** @param localName the member that owns this table. Its own record is mutable, so that record is not shared. */
  constructor(shared: SharedRecords<T>, localName: string, onChange?: RecordWatcher) {
    this.#shared = shared;
    this.#localName = localName;
    this.#onChange = onChange;
  }

  get size(): number {
    return this.#size;
  }

  get(name: string): T | undefined {
    const variants = this.#shared.find(name);
    return variants === undefined ? undefined : this.#read(variants);
  }

  set(name: string, record: T): this {
    const variants = this.#shared.of(name);
    const { id } = variants;
    if (id >= this.#places.length) this.#places = resized(this.#places, id + 1);
    if (this.#places[id] === 0) this.#append(id);
    else if (this.#places[id] === OWN) this.#own.delete(name);
    const place = name === this.#localName ? 0 : share(variants.records, record) + 1;
    if (place === 0) this.#own.set(name, record);
    this.#places[id] = place === 0 ? OWN : place;
    this.#onChange?.(name, false);
    return this;
  }

  delete(name: string): boolean {
    const id = this.#shared.find(name)?.id ?? -1;
    if (!this.#places[id]) return false;
    this.#places[id] = 0;
    this.#own.delete(name);
    this.#order.copyWithin(this.#order.indexOf(id), this.#order.indexOf(id) + 1, this.#size--);
    this.#onChange?.(name, true);
    return true;
  }

  values(): T[] {
    return Array.from({ length: this.#size }, (_, i) => this.#read(this.#shared.at(this.#order[i]!))!);
  }

  #read({ name, id, records }: Variants<T>): T | undefined {
    const place = this.#places[id];
    return place === OWN ? this.#own.get(name) : place ? records[place - 1] : undefined;
  }

  #append(id: number): void {
    if (this.#size === this.#order.length) this.#order = resized(this.#order, this.#size + 1);
    this.#order[this.#size++] = id;
  }
}

/** @returns the index of a record that equals `record`, or -1 if there is none and no room for it. */
function share<T extends object>(records: T[], record: T): number {
  const known = records.findIndex((other) => other === record || isEqual(other, record));
  if (known >= 0 || records.length === VARIANTS_MAX) return known;
  return records.push(record) - 1;
}

/** True if two records are shallowly equal. */
function isEqual<T extends object>(a: T, b: T): boolean {
  for (const field in a) if (a[field] !== b[field]) return false;
  return true;
}

/** @returns a copy with room for at least `size` elements. */
function resized<A extends Uint8Array | Uint32Array>(array: A, size: number): A {
  const grown = new (array.constructor as new (length: number) => A)(Math.max(64, size + (size >> 3)));
  grown.set(array);
  return grown;
}
