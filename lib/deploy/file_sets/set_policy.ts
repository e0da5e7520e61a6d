/** Decides which deployment files a host keeps, and which files to use when a deployment does not specify any. */
import type { FileSet } from "../../transfer/file_set.ts";
import { inheritedOrigins } from "../model/inherited_origins.ts";
import type { SentSet } from "../model/origins.ts";
import type { MarkedRun } from "../records/marked_runs.ts";
import type { KnownSet } from "./calls.ts";

/** A recorded run with files. */
export interface SetUse {
  readonly set: SentSet;
  readonly version: string;
  readonly isOk: boolean;
  /** See {@linkcode KnownSet}. */
  readonly stamp: number;
  readonly isTakenBack: boolean;
}

/** Selects an event's runs that had files. Both the input and the result are ordered oldest first. */
export function usesOf(runs: readonly MarkedRun[]): SetUse[] {
  // A run without a revision inherits the highest stamp of the runs before it.
  let highest = 0;
  const stamps = runs.map(({ revision }) => {
    highest = Math.max(highest, revision?.stamp ?? 0);
    return revision?.stamp ?? highest;
  });
  return runs.flatMap(({ recorded: { files: set }, version, state, isTakenBack }, index) => {
    if (set === undefined || version === undefined) return [];
    const stamp = isTakenBack && stamps[index + 1] || stamps[index]!;
    return { set, version, isOk: state === "ok", stamp, isTakenBack };
  });
}

/**
 * The sets that a host keeps for a name: the last run's set, and the newest sets that deployed successfully and were
 * not rolled back.
 * @param uses one event's runs with files, oldest first.
 * @param versionsKept how many sets to keep in addition to the last run's set.
 */
export function keptSets(uses: readonly SetUse[], versionsKept: number): FileSet[] {
  const present = uses.at(-1);
  if (present === undefined) return [];
  const good = uses.filter(({ isOk, isTakenBack }) => isOk && !isTakenBack).reverse();
  return firstOfEachSet([present, ...good]).slice(0, 1 + versionsKept).map(({ set }) => set);
}

/**
 * The sets that are kept even on a full disk: the last run's, the last good one, and the last that worked. That can be a
 * set whose rollback never reached this host, and `-auto-rollback` returns to it if the next run fails.
 */
export function requiredSets(uses: readonly SetUse[]): FileSet[] {
  const successes = uses.filter(({ isOk }) => isOk);
  const lastGood = successes.findLast(({ isTakenBack }) => !isTakenBack);
  return [uses.at(-1), lastGood, successes.at(-1)].flatMap((use) => use?.set ?? []);
}

/**
 * Returns the sets that some member has in full and that were not rolled back, newest first. If members disagree about a
 * rollback, the report with the highest stamp wins.
 * @param spared the IDs of sets that count even if they were rolled back on some hosts.
 */
export function reusableSets(
  known: readonly KnownSet[],
  spared: readonly (string | undefined)[] = [],
): SentSet[] {
  const latest = known.toSorted((a, b) => b.stamp - a.stamp || Number(b.isTakenBack) - Number(a.isTakenBack));
  return [...Map.groupBy(latest, ({ set }) => set.digest).values()].flatMap((same) => {
    const { set, isTakenBack } = same[0]!;
    if (isTakenBack && !spared.includes(set.id) || !same.some(({ isWhole }) => isWhole)) return [];
    const sources = same.flatMap((each) => each.set.origins ?? []);
    return sources.length === 0 ? set : { ...set, origins: inheritedOrigins(sources[0]!, sources) };
  });
}

export function firstOfEachSet<T extends { readonly set: FileSet }>(items: readonly T[]): T[] {
  return Array.from(Map.groupBy(items, ({ set }) => set.digest).values(), ([first]) => first!);
}
