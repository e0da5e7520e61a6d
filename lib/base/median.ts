/** Computes the median of a list of numbers. */

/** Returns the median; 0 for an empty list. If the list has two middle values, returns the higher one. */
export function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 0;
}
