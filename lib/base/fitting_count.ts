/** Counts how many items of a list fit within a size limit. */

/** How many items from the start of a list fit into `room`. */
export function fittingCount<T>(items: readonly T[], room: number, sizeOf: (item: T) => number): number {
  let used = 0;
  for (const [index, item] of items.entries()) {
    used += sizeOf(item);
    if (used > room) return index;
  }
  return items.length;
}
