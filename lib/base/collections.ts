/** Generic helpers for lists and objects. */

/** Keeps the first item with each key, in their original order. */
export function firstOfEach<T>(items: Iterable<T>, keyOf: (item: T) => string): T[] {
  return Array.from(Map.groupBy(items, keyOf).values(), ([first]) => first!);
}

/** Like {@linkcode firstOfEach}, but the most common key comes first. */
export function byFrequency<T>(items: Iterable<T>, keyOf: (item: T) => string): T[] {
  const groups = [...Map.groupBy(items, keyOf).values()];
  return groups.sort((a, b) => b.length - a.length).map(([first]) => first!);
}

/** Copies an object without these keys. */
export function omit<T extends object, Key extends keyof T>(object: T, keys: readonly Key[]): Omit<T, Key> {
  const copy = { ...object };
  for (const key of keys) delete copy[key];
  return copy;
}
