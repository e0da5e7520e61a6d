/**
 * Infers the fields that are missing from old deployment records. Before version 1.6.0, agents did not record why a
 * deployment ran or whether it was rolled back.
 */
import type { RunSummary } from "../model/inventory.ts";
import type { Intent } from "../model/release.ts";
import { identityKey, identityOf } from "../model/version_identity.ts";

type Run = Pick<RunSummary, "version" | "files" | "way"> & { readonly intent?: Intent };

/**
 * Fills in the missing intents in one host's runs. Older agents treated any return to an earlier version as a rollback
 * of the versions in between.
 * @param runs oldest first.
 * @param isMarked returns true for a run that a recorded rollback undid. Returning to its version is a new release.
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
 * Corrects an older agent's runs when a newer member has logged that host's last rollout as a release. The rollout's
 * first run gets the `release` intent. Otherwise, redeploying an earlier version would count as a rollback.
 * @param runs oldest first.
 * @param isLogged returns true if a run has the logged release's version.
 */
export function withLastRelease<T extends Run>(runs: readonly T[], isLogged: (run: T) => boolean): T[] {
  const first = runs.findLastIndex((run) => !isLogged(run)) + 1;
  return runs.map((run, index) => index === first ? { ...run, intent: "release" } : run);
}
