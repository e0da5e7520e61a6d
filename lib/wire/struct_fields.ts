/**
 * Describes the field names of a Go struct. In MessagePack, a struct is encoded either as a map keyed by field name, or
 * as an array of values in field order.
 */
import { encodeText } from "./text.ts";

/** The fields of one struct. Create one object for each message type, at module level. */
export class StructFields {
  /**
   * The names of the fields, in the order of the Go struct. The array form has the same order. {@linkcode find} returns
   * an index into this list.
   */
  readonly names: readonly string[];
  readonly #keys: readonly Uint8Array[];
  /** The indexes of the fields in ascending order of their names. Senders write the map form in this order. */
  readonly #sorted: readonly number[];
  /** For each field, its position in {@linkcode #sorted}. */
  readonly #rank: readonly number[];

  /** @param names the field names of the Go struct, in the same order. */
  constructor(...names: string[]) {
    this.names = names;
    this.#keys = names.map(encodeText);
    const sorted = names.map((_, index) => index);
    sorted.sort((a, b) => names[a]! < names[b]! ? -1 : 1);
    this.#sorted = sorted;
    this.#rank = names.map((_, index) => sorted.indexOf(index));
  }

  /**
   * The index of the field with the key `bytes[start, end)`; -1 for an unknown key. Case-sensitive.
   *
   * @param previous the index of the previous field, or -1. Keys usually come in ascending order, so the search begins
   *   after this field.
   */
  find(bytes: Uint8Array, start: number, end: number, previous: number): number {
    const sorted = this.#sorted;
    const next = previous < 0 ? 0 : this.#rank[previous]! + 1;
    for (let i = next; i < next + sorted.length; i++) {
      const field = sorted[i < sorted.length ? i : i - sorted.length]!;
      if (isKey(this.#keys[field]!, bytes, start, end)) return field;
    }
    return -1;
  }
}

// This separate loop saves time: with bytesEqual(), decoding a gossip packet takes 7 % longer.
function isKey(key: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  const length = key.length;
  if (length !== end - start) return false;
  for (let i = 0; i < length; i++) if (key[i] !== bytes[start + i]) return false;
  return true;
}
