/**
 * Stores each node's latest coordinate and recent round-trip times (RTTs). There is one row per node:
 *
 * ```
 * coordinate (vector, error, adjustment, height) | total number of RTT samples | most recent RTT samples
 * ```
 * All rows share one flat array of numbers. Objects would use four times as much memory.
 */
import type { Coordinate, MutableCoordinate } from "./coordinate.ts";
import type { CoordinateOptions } from "./options.ts";

const ROWS_MIN = 4;

/** A table with one row for each node. Only {@linkcode forget} deletes a row. */
export class PeerTable {
  readonly #dimensions: number;
  readonly #filterSize: number;
  readonly #rowLength: number;
  /** For each node, the index in `#numbers` where its row begins. */
  readonly #rows = new Map<string, number>();
  /** The start indexes of deleted rows. New nodes reuse them. */
  readonly #free: number[] = [];
  #numbers = new Float64Array(0);
  /** The index in `#numbers` where the next new row begins. */
  #end = 0;

  constructor({ dimensions, latencyFilterSize }: CoordinateOptions) {
    this.#dimensions = dimensions;
    this.#filterSize = latencyFilterSize;
    this.#rowLength = dimensions + 3 + 1 + latencyFilterSize;
  }

  get size(): number {
    return this.#rows.size;
  }

  has(node: string): boolean {
    return this.#rows.has(node);
  }

  /** Returns the index in `#numbers` where the row of a node begins. A new node gets a row of zeros. */
  rowOf(node: string): number {
    return this.#rows.get(node) ?? this.#newRow(node);
  }

  /**
   * Adds a round-trip time to a row.
   * @returns the median of the latest `latencyFilterSize` times.
   */
  addRoundTrip(row: number, rttSeconds: number): number {
    const numbers = this.#numbers;
    const size = this.#filterSize;
    const countAt = row + this.#dimensions + 3;
    const taken = numbers[countAt]!;
    numbers[countAt] = taken + 1;
    const first = countAt + 1;
    numbers[first + taken % size] = rttSeconds;
    return medianOf(numbers, first, first + Math.min(taken + 1, size));
  }

  /** Stores a copy of a node's coordinate in `row`. */
  keep(row: number, { vec, error, adjustment, height }: Coordinate): void {
    const numbers = this.#numbers;
    const dimensions = this.#dimensions;
    for (let i = 0; i < dimensions; i++) numbers[row + i] = vec[i]!;
    numbers[row + dimensions] = error;
    numbers[row + dimensions + 1] = adjustment;
    numbers[row + dimensions + 2] = height;
  }

  /** Returns a copy of the node's last coordinate, or undefined if the node has no row. */
  get(node: string): MutableCoordinate | undefined {
    const row = this.#rows.get(node);
    if (row === undefined) return undefined;
    const numbers = this.#numbers;
    const end = row + this.#dimensions;
    const vec = Array.from(numbers.subarray(row, end));
    return { vec, error: numbers[end]!, adjustment: numbers[end + 1]!, height: numbers[end + 2]! };
  }

  /** Deletes the row of a node. */
  forget(node: string): void {
    const row = this.#rows.get(node);
    if (row === undefined) return;
    this.#rows.delete(node);
    this.#free.push(row);
  }

  #newRow(node: string): number {
    const row = this.#free.pop() ?? this.#append();
    this.#numbers.fill(0, row, row + this.#rowLength);
    this.#rows.set(node, row);
    return row;
  }

  #append(): number {
    const row = this.#end;
    this.#end += this.#rowLength;
    if (this.#end > this.#numbers.length) {
      // Grow by half. Doubling would waste more memory.
      const rows = Math.max(ROWS_MIN, Math.ceil(row / this.#rowLength * 1.5));
      const grown = new Float64Array(rows * this.#rowLength);
      grown.set(this.#numbers);
      this.#numbers = grown;
    }
    return row;
  }
}

/** Returns the median of `numbers[start, end)`. For an even number of values, the larger of the two middle values. */
function medianOf(numbers: Float64Array, start: number, end: number): number {
  const rank = (end - start) >> 1;
  for (let i = start; i < end; i++) {
    const candidate = numbers[i]!;
    let before = 0;
    for (let j = start; j < end; j++) {
      if (numbers[j]! < candidate || numbers[j] === candidate && j < i) before++;
    }
    if (before === rank) return candidate;
  }
  return numbers[start]!;
}
