/** Caps the size of a map by evicting its oldest entry. */

/**
 * Adds or replaces an entry, which becomes the newest one. If there are more than `entriesMax`, removes the oldest one.
 */
export function setNewest<K, V>(map: Map<K, V>, key: K, value: V, entriesMax: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > entriesMax) map.delete(map.keys().next().value!);
}
