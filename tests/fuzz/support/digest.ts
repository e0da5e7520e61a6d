/** Calculates a hash and a weight of any value. Equal values have equal hashes. The weight is a measure of the size. */

const FLOAT = new Float64Array(1);
const FLOAT_BITS = new Uint32Array(FLOAT.buffer);
/** The weight of each value in addition to its characters or bytes: approximately its memory in bytes. */
const VALUE_WEIGHT = 8;
const UNDEFINED = 1;
const NULL = 2;
const TRUE = 3;
const FALSE = 4;
const NUMBER = 5;
const BIGINT = 6;
const TEXT = 7;
const BYTES = 8;
const LIST = 9;
const MAP = 10;
const RECORD = 11;

/**
 * The hash depends on the order of lists and Maps, but not on the order of the keys of records. Views of `input` must
 * lie between `start` and `end`.
 */
export class Digest {
  hash = 0;
  /** Number of bytes and characters, plus 8 for each value. */
  weight = 0;
  readonly #input: ArrayBufferLike | undefined;
  readonly #start: number;
  readonly #end: number;

  /** @param input an array that owns its buffer. Views of it must lie in `[start, end)`. */
  constructor(value: unknown, input?: Uint8Array, start = 0, end = 0) {
    this.#input = input?.buffer;
    this.#start = start;
    this.#end = end;
    this.hash = this.#of(value) >>> 0;
  }

  #of(value: unknown): number {
    this.weight += VALUE_WEIGHT;
    switch (typeof value) {
      case "undefined":
        return UNDEFINED;
      case "boolean":
        return value ? TRUE : FALSE;
      case "number":
        // Engines do not preserve the bits of a NaN.
        FLOAT[0] = Number.isNaN(value) ? NaN : value;
        return mix(mix(NUMBER, FLOAT_BITS[0]!), FLOAT_BITS[1]!);
      case "bigint":
        return this.#text(BIGINT, value.toString());
      case "string":
        return this.#text(TEXT, value);
      default:
        return value === null ? NULL : this.#object(value as object);
    }
  }

  #object(value: object): number {
    if (value instanceof Uint8Array) return this.#bytes(value);
    if (Array.isArray(value)) {
      let hash = LIST;
      for (const item of value) hash = mix(hash, this.#of(item));
      return hash;
    }
    if (value instanceof Map) {
      let hash = MAP;
      for (const [key, item] of value) hash = mix(mix(hash, this.#of(key)), this.#of(item));
      return hash;
    }
    let hash = RECORD;
    for (const key of Object.keys(value)) {
      const item = (value as Record<string, unknown>)[key];
      // A sum does not depend on the order.
      if (item !== undefined) hash = hash + mix(this.#text(TEXT, key), this.#of(item)) | 0;
    }
    return hash;
  }

  #text(kind: number, text: string): number {
    this.weight += text.length;
    let hash = kind;
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    return mix(hash, text.length);
  }

  #bytes(bytes: Uint8Array): number {
    const from = bytes.byteOffset;
    const to = from + bytes.length;
    // An empty view can have any offset, because it shows no bytes.
    if (bytes.buffer === this.#input && bytes.length > 0 && (from < this.#start || to > this.#end)) {
      throw new Error(
        `a view of bytes ${from} to ${to} is outside the input, ${this.#start} to ${this.#end}`,
      );
    }
    this.weight += bytes.length;
    let hash = BYTES;
    for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
    return mix(hash, bytes.length);
  }
}

function mix(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}
