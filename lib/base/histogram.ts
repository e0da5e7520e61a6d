/** A histogram with fixed buckets. */

/** Counts how many values are in each of several ranges. */
export class Histogram {
  /** The upper limit of each range, in ascending order. The last range has no limit. */
  readonly limits: readonly number[];
  /** The number of values in each range. There is one more range than there are limits. */
  readonly counts: number[];
  sum = 0;

  constructor(limits: readonly number[]) {
    this.limits = limits;
    this.counts = new Array(limits.length + 1).fill(0);
  }

  /** Counts `value` in its range. A value that equals a limit belongs to the range below the limit. */
  record(value: number): void {
    let range = 0;
    while (value > this.limits[range]!) range++;
    this.counts[range]!++;
    this.sum += value;
  }
}
