/**
 * Normalizes history entries so that entries from different agents can be compared. This includes correcting for clock
 * skew.
 */
import { type Entry, isAlive } from "./entry.ts";

/** An agent that has sent its history. */
export interface Witness {
  readonly name: string;
  /** The entries for the requested period, oldest first. */
  readonly entries: readonly Entry[];
  /** The time from which the entries are complete. */
  readonly beginMs: number;
  /** True if older entries in the period were omitted to fit in one response. */
  readonly isCut: boolean;
  /** How far the witness's clock is ahead of the merging agent's clock. */
  readonly clockAheadMs: number;
}

/** A witness's entry, with its times converted to the merging agent's clock. */
export interface Report extends Entry {
  readonly by: string;
  /** True if the agent had just started, so the incident may have happened while it was down. */
  readonly isFresh: boolean;
  /** Only if the agent had just resumed from a long pause, in which the incident may have happened: when that began. */
  readonly pausedAtMs?: number;
  /** If the report came from the first member list that the agent received, all the names in that list. */
  readonly firstList: readonly string[] | undefined;
}

/** All members learn of a change within this time, even right after a network partition. */
export const SPREAD_MS = 30_000;
/** For this long after starting, an agent may still be learning of changes that are old news to the others. */
export const LEARNING_MS = 60_000;
/** After a pause of this length, an agent's news is noticeably late. */
export const LONG_PAUSE_MS = 5_000;
/** An agent can handle the packets that waited during a pause just before it records the pause. */
const RESUME_MS = 1_000;
/** Each entry is compared with this many of the last pauses. */
const PAUSES_MAX = 64;
/** An agent that joins a cluster receives the member list within this time. */
const FIRST_LIST_MS = 5_000;

export function reportsOf({ name, entries, clockAheadMs }: Witness): Report[] {
  const firstLists = firstListsOf(entries);
  const pauses = longPausesOf(entries);
  let startMs = -Infinity;
  return entries.map((entry) => {
    if (entry.kind === "started") startMs = entry.atMs;
    const pause = pauses.find(({ endMs }) =>
      entry.atMs >= endMs - RESUME_MS && entry.atMs <= endMs + SPREAD_MS
    );
    return {
      ...entry,
      atMs: Math.round(entry.atMs - clockAheadMs),
      ...entry.lastMs !== undefined && { lastMs: Math.round(entry.lastMs - clockAheadMs) },
      by: name,
      isFresh: entry.atMs - startMs <= LEARNING_MS,
      ...pause && { pausedAtMs: pause.beginMs - clockAheadMs },
      firstList: firstLists.get(entry),
    };
  });
}

/** An entry that counts several pauses has only the times of the first and the last. */
function longPausesOf(entries: readonly Entry[]): { beginMs: number; endMs: number }[] {
  return entries.flatMap(({ kind, atMs, lastMs = atMs, longestMs = 0 }) =>
    kind === "paused" && longestMs >= LONG_PAUSE_MS
      ? [atMs, lastMs].map((endMs) => ({ beginMs: endMs - longestMs, endMs }))
      : []
  ).slice(-PAUSES_MAX);
}

/**
 * Finds the `joined` entries that only reflect the agent's own join. These are its first member entries after a start.
 * They can come long after the start, if the agent was alone for a while.
 */
function firstListsOf(entries: readonly Entry[]): Map<Entry, readonly string[]> {
  const runs: { readonly startMs: number; readonly first: Entry[] }[] = [];
  for (const entry of entries) {
    if (entry.kind === "started") runs.push({ startMs: entry.atMs, first: [] });
    const first = runs.at(-1)?.first;
    if (isAlive(entry.kind) && entry.atMs - (first?.[0] ?? entry).atMs <= FIRST_LIST_MS) first?.push(entry);
  }
  const lists = new Map<Entry, readonly string[]>();
  for (const { startMs, first } of runs) {
    const joins = first.filter(({ kind }) => kind === "joined");
    const names = joins.map(({ about }) => about);
    // If a single member appears after a long time, that member joined this agent, not the other way around.
    if (joins.length === 1 && joins[0]!.atMs - startMs > LEARNING_MS) continue;
    for (const join of joins) lists.set(join, names);
  }
  return lists;
}

/**
 * Returns a predicate that is true if the witness was running at a given time, and its history covers that time. Call
 * it with times in ascending order. A crashed agent is only known to have been running until its last entry.
 */
export function watchOf({ entries, beginMs, clockAheadMs }: Witness): (atMs: number) => boolean {
  const absences = entries.flatMap(({ kind, atMs }, i) =>
    kind === "started" ? [{ fromMs: entries[i - 1]?.atMs ?? -Infinity, toMs: atMs }] : []
  );
  let next = 0;
  return (atMs) => {
    const ownMs = atMs + clockAheadMs;
    while (next < absences.length && absences[next]!.toMs <= ownMs) next++;
    return ownMs >= beginMs && !(absences[next] !== undefined && absences[next]!.fromMs < ownMs);
  };
}
