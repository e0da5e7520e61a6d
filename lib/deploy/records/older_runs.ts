/**
 * Infers the fields that are missing from old deployment records. Before version 1.6.0, agents did not record why a
 * deployment ran or whether it was rolled back.
 */
import type { RunSummary } from "../model/inventory.ts";
import type { Intent } from "../model/release.ts";
import { identityKey, identityOf } from "../model/version_identity.ts";

type Run = Pick<RunSummary, "version" | "files" | "way"> & { readonly intent?: Intent };

/**
 * Gives each run of one host an intent, if it has none. For those versions of the program, a return to an earlier
 * version was a rollback, which took back the versions in between.
 * @param runs the oldest first.
 * @param isMarked true for a run that a recorded rollback has taken back. A return to its version is a new release.
 */
export function withIntents<T extends Run>(
  runs: readonly T[],
  isMarked: (run: T) => boolean = () => false,
): (T & { intent: Intent; isTakenBack: boolean })[] {
  const keys = runs.map((run) => run.version === undefined ? undefined : identityKey(identityOf(run)));
  const read: (T & { intent: Intent; isTakenBack: boolean })[] = [];
  for (const [index, run] of runs.entries()) {
    const key = keys[index];
    const earlier = read.findLastIndex((each, at) =>
      keys[at] === key && !each.isTakenBack && !isMarked(each)
    );
    const isKnown = key === undefined || earlier >= 0;
    const between = key !== undefined && isKnown && !run.intent ? read.slice(earlier + 1) : [];
    for (const each of between) each.isTakenBack = true;
    const forward = run.way === "catch-up" ? "catch-up" : isKnown ? "repair" : "release";
    read.push({
      ...run,
      intent: run.intent ?? (between.length > 0 ? "rollback" : forward),
      isTakenBack: false,
    });
  }
  return read;
}

/**
 * Corrects the runs of an older host if a newer member has recorded the host's last roll-out as a release. The first run
 * of that roll-out gets the intent `release`. Otherwise, a version that the host has had before would count as a rollback.
 * @param runs the oldest first.
 * @param isLogged true if a run has that version.
 */
export function withLastRelease<T extends Run>(runs: readonly T[], isLogged: (run: T) => boolean): T[] {
  const first = runs.findLastIndex((run) => !isLogged(run)) + 1;
  return runs.map((run, index) => index === first ? { ...run, intent: "release" } : run);
}
