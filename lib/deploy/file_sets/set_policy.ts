/** Decides which deployment files a host keeps, and which files to use when a deployment does not specify any. */
import { firstOfEach } from "../../base/collections.ts";
import type { FileSet } from "../../transfer/file_set.ts";
import type { SentSet } from "../model/origins.ts";
import type { RecordedRun } from "../records/record.ts";
import { EMPTY_SET } from "./empty_set.ts";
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

/** A run that got only secrets has the empty set. */
export function setOf({ files, secrets }: Pick<RecordedRun, "files" | "secrets">): SentSet | undefined {
  return files ?? (secrets && EMPTY_SET);
}

/** Selects an event's runs that had files. Both the input and the result are ordered oldest first. */
export function usesOf(runs: readonly MarkedRun[]): SetUse[] {
  // A run without a revision inherits the highest stamp of the runs before it.
  let highest = 0;
  const stamps = runs.map(({ revision }) => {
    highest = Math.max(highest, revision?.stamp ?? 0);
    return revision?.stamp ?? highest;
  });
  return runs.flatMap(({ recorded, version, state, isTakenBack }, index) => {
    const set = setOf(recorded);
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
export function keptSets(
  uses: readonly SetUse[],
  versionsKept: number,
  buildOf: (set: SentSet) => string | undefined,
): FileSet[] {
  const present = uses.at(-1);
  if (present === undefined) return [];
  const good = uses.filter(({ isOk, isTakenBack }) => isOk && !isTakenBack).reverse();
  const sets = firstOfEachSet([present, ...good]).map(({ set }) => set);
  // Sets that differ only in a secret don't push out an earlier build.
  const builds = firstOfEach(sets, (set) => buildOf(set) ?? set.digest).slice(0, 1 + versionsKept);
  return sets.filter((set, index) => index <= versionsKept || builds.includes(set));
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

/** The sets of a payload that have the same files, apart from any secrets. */
export interface Build {
  /** The set to deploy. */
  readonly set: SentSet;
  readonly ids: readonly string[];
  readonly isTakenBack: boolean;
}

/**
 * Finds the builds that a payload stands for: those that the targets run, or else those that other hosts run, or else
 * the newest. A set that was rolled back counts only while it is running or retained.
 * @param own the IDs of the targets' sets of this payload.
 */
export function buildsOf(known: readonly KnownSet[], own: readonly string[], retained?: string): Build[] {
  // If members disagree about a rollback, the report with the highest stamp wins.
  const latest = known.toSorted((a, b) => b.stamp - a.stamp || Number(b.isTakenBack) - Number(a.isTakenBack));
  const sets = Array.from(Map.groupBy(latest, ({ set }) => set.id).values(), (same) => ({
    ...same[0]!,
    isWhole: same.some(({ isWhole }) => isWhole),
    isRunning: same.some(({ isRunning, isTakenBack }) => isRunning && !isTakenBack),
    hasWorked: same.some(({ hasWorked = true }) => hasWorked),
    build: same.find(({ build }) => build)?.build ?? same[0]!.set.digest,
  }));
  const usable = sets.filter(({ set, isWhole, isRunning, isTakenBack }) =>
    isWhole && (!isTakenBack || isRunning || set.id === retained)
  );
  const meant = [
    sets.filter(({ set }) => own.includes(set.id)),
    usable.filter(({ isRunning }) => isRunning),
    usable.filter(({ hasWorked }) => hasWorked).slice(0, 1),
  ].find(({ length }) => length > 0) ?? usable.slice(0, 1);
  return Array.from(Map.groupBy(meant, ({ build }) => build).values(), (same) => ({
    set: (same.find(({ set }) => set.id === retained) ?? same[0]!).set,
    ids: same.map(({ set }) => set.id),
    isTakenBack: same.every(({ isTakenBack }) => isTakenBack),
  }));
}

type OwnRun = Pick<MarkedRun, "version" | "state"> & Partial<Pick<MarkedRun, "intent" | "isTakenBack">>;

/**
 * The runs that a host's version may come from, in order of preference: its last success, and then its last run. A later
 * rollback or catch-up comes first even if it failed, because the version that it was leaving must not return by accident.
 */
export function ownRuns<Run extends OwnRun>(runs: readonly Run[]): Run[] {
  const isOk = ({ state }: Run) => state === "ok";
  const isDue = ({ intent, isTakenBack }: Run) =>
    (intent === "rollback" || intent === "catch-up") && !isTakenBack;
  return [runs.findLast((run) => isOk(run) || isDue(run)), runs.findLast(isOk), runs.at(-1)]
    .flatMap((run) => run ?? []);
}

/** The run that tells which build of a payload a host is running, if it is running that payload. */
export function runningWith<Run extends OwnRun>(runs: readonly Run[], payload: string): Run | undefined {
  return ownRuns(runs).find(({ version }) => version === payload);
}

export function firstOfEachSet<T extends { readonly set: FileSet }>(items: readonly T[]): T[] {
  return firstOfEach(items, ({ set }) => set.digest);
}
