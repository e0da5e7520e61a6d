/**
 * Prevents user events from filling up the history. When there are too many events, the older ones are merged into
 * summary entries. The total event count stays accurate.
 */
import { type Entry, lastMsOf, OTHER_NAMES } from "./entry.ts";

const HOUR_MS = 3_600_000;

export function isEvent({ kind }: Pick<Entry, "kind">): boolean {
  return kind === "user-event";
}

/**
 * Reduces the user event entries to at most `max`. The newest `max / 2` are kept as they are. Older entries are merged
 * by name and hour. If there are still too many, the oldest are merged into one entry without a name.
 * @param entries oldest first.
 * @param max at least 2.
 */
export function limitEvents(entries: readonly Entry[], max: number): readonly Entry[] {
  const events = entries.filter(isEvent);
  if (events.length <= max) return entries;
  const half = Math.floor(max / 2);
  const old = events.slice(0, -half);
  const hourOf = ({ atMs, about, detail }: Entry) => `${Math.floor(atMs / HOUR_MS)} ${detail} ${about}`;
  const hours = [...Map.groupBy(old, hourOf).values()];
  const unnamed = new Set(hours.splice(0, hours.length > half ? hours.length - half + 1 : 0).flat());
  // Each merged entry takes the place of its first source entry, to preserve the order.
  const sums = new Map(hours.map((same) => [same[0]!, sumOf(same)]));
  if (unnamed.size > 0) sums.set(old[0]!, { ...sumOf([...unnamed]), about: "", detail: OTHER_NAMES });
  const replaced = new Set(old);
  return entries.flatMap((entry) => replaced.has(entry) ? sums.get(entry) ?? [] : entry);
}

function sumOf(entries: readonly Entry[]): Entry {
  return {
    ...entries[0]!,
    count: entries.reduce((sum, { count = 1 }) => sum + count, 0),
    lastMs: entries.reduce((latest, entry) => Math.max(latest, lastMsOf(entry)), -Infinity),
  };
}
