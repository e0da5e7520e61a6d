/** Reads the runs that agents and leaders before version 1.6.0 have recorded. They have no intents and no marks. */
import type { RunSummary } from "../model/inventory.ts";
import type { Intent } from "../model/release.ts";
import { identityKey, identityOf } from "../model/version_identity.ts";

type Run = Pick<RunSummary, "version" | "files" | "way"> & { readonly intent?: Intent };

/**
 * Gives each run of one host an intent, if it has none. For those versions of the program, a return to an earlier
 * version was a rollback, which took back the versions in between.
 * @param runs the oldest first.
 */
export function withIntents<T extends Run>(
  runs: readonly T[],
): (T & { intent: Intent; isTakenBack: boolean })[] {
  const keys = runs.map((run) => run.version === undefined ? undefined : identityKey(identityOf(run)));
  const read: (T & { intent: Intent; isTakenBack: boolean })[] = [];
  for (const [index, run] of runs.entries()) {
    const key = keys[index];
    const earlier = read.findLastIndex(({ isTakenBack }, at) => !isTakenBack && keys[at] === key);
    const isKnown = key === undefined || earlier >= 0;
    const left = key !== undefined && isKnown && !run.intent ? read.slice(earlier + 1) : [];
    for (const each of left) each.isTakenBack = true;
    const forward = run.way === "catch-up" ? "catch-up" : isKnown ? "repair" : "release";
    read.push({ ...run, intent: run.intent ?? (left.length > 0 ? "rollback" : forward), isTakenBack: false });
  }
  return read;
}
