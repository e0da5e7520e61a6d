/**
 * Normalizes history entries so that entries from different agents can be compared. This includes correcting for clock
 * skew.
 */
import { type Entry, isAlive } from "./entry.ts";

/** An agent that has sent its history. */
export interface Witness {
  readonly name: string;
  /** The entries of the requested period, the oldest first. */
  readonly entries: readonly Entry[];
  /** The time from which the entries are complete. */
  readonly beginMs: number;
  /** True if there were older entries in the period, but too many for one answer. */
  readonly isCut: boolean;
  /** How far its clock is ahead of the clock of the agent that merges. */
  readonly clockAheadMs: number;
}

/** An entry of a witness, with the times of the agent that merges. */
export interface Report extends Entry {
  readonly by: string;
  /** True if the agent had just started. What it reports can have happened while it did not run. */
  readonly isFresh: boolean;
  /** If the report is a part of the first member list that the agent received: all names in this list. */
  readonly firstList: readonly string[] | undefined;
}

/** All members hear of a change within this time, even if the network was cut just before. */
export const SPREAD_MS = 30_000;
/** For this time after its start, an agent can still learn of changes that the others have known for long. */
export const LEARNING_MS = 60_000;
/** An agent that joins a cluster receives the member list within this time. */
const FIRST_LIST_MS = 5_000;

export function reportsOf({ name, entries, clockAheadMs }: Witness): Report[] {
  const firstLists = firstListsOf(entries);
  let startMs = -Infinity;
  return entries.map((entry) => {
    if (entry.kind === "started") startMs = entry.atMs;
    return {
      ...entry,
      atMs: Math.round(entry.atMs - clockAheadMs),
      ...entry.lastMs !== undefined && { lastMs: Math.round(entry.lastMs - clockAheadMs) },
      by: name,
      isFresh: entry.atMs - startMs <= LEARNING_MS,
      firstList: firstLists.get(entry),
    };
  });
}

/**
 * Finds the entries "joined" that only say that the agent itself has joined. These are its first entries about members
 * after a start. They can come much later than the start, if the agent was alone for a while.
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
    // If a single member appears after a long time, this member has joined the agent, and not the other way round.
    if (joins.length === 1 && joins[0]!.atMs - startMs > LEARNING_MS) continue;
    for (const join of joins) lists.set(join, names);
  }
  return lists;
}

/**
 * Returns a function that tells whether a witness was running at a time, and remembers this time. The function must be
 * called with the times in their order. If an agent has crashed, it is only known to have run until its last entry.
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
