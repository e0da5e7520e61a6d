/**
 * Infers why a deployment ran, and whether it was rolled back. Old records lack this information, and so do runs whose
 * extra fields were lost. Other members pass such runs on, so they cannot be converted once and for all.
 */
import type { RunSummary } from "../model/inventory.ts";
import type { Intent } from "../model/release.ts";
import { identityKey, identityOf } from "../model/version_identity.ts";

type Run = Pick<RunSummary, "version" | "files" | "way"> & { readonly intent?: Intent };

/**
 * Fills in the missing intents in one host's runs. Any return to an earlier version counts as a rollback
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
