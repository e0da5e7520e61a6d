/** Summarizes a rollout, as in `Stopped: 1 ok, 1 failed, 5 not started`, and chooses the exit code. */
import { ROLLOUT_DONE } from "../../base/recognized_texts.ts";
import { listNames } from "../../base/human_text.ts";
import type { HostResult, RolloutEnd, RolloutPlan, SkippedHost } from "./progress.ts";

export const MINORITY_TEXT =
  "the unreachable members outnumber the targets that were reached, and could all deploy at once when they return. " +
  "Use -retain-minority if they are gone for good";

export interface Outcome {
  /** The last result of each host. */
  readonly results: readonly HostResult[];
  readonly skipped: readonly SkippedHost[];
  readonly notStarted: readonly string[];
  readonly hasFailure: boolean;
  /** For example, `Stopped: 1 ok, 1 failed, 5 not started`. */
  readonly counts: string;
  /** For example, `Down: web9` or `Not retained`. */
  readonly remarks: readonly string[];
  /** The counts and the remarks, as one line. */
  readonly summary: string;
  readonly exitCode: number;
}

/**
 * @param end undefined if the client did not wait for the rollout to end.
 * @param asksToRetain true for `-retain`.
 */
export function outcomeOf(
  plan: RolloutPlan,
  all: readonly HostResult[],
  end: RolloutEnd | undefined,
  asksToRetain: boolean,
): Outcome {
  const retains = asksToRetain || plan.wayBack?.retains === true;
  const byMember = new Map(all.map((result) => [result.member, result]));
  const results = [...byMember.values()];
  const skipped = end?.skipped.filter(({ member }) => !byMember.has(member)) ?? [];
  const done = new Set([...results, ...skipped].map(({ member }) => member));
  const notStarted = plan.targets.filter((target) => !done.has(target));
  const hasFailure = results.some(({ status }) => status !== "ok");
  const word = notStarted.length > 0 ? "Stopped" : hasFailure ? "Failed" : ROLLOUT_DONE;
  const skippedFor = (why: SkippedHost["reason"]) =>
    skipped.filter(({ reason }) => reason === why).map(({ member }) => member);
  const counts = `${word}: ${countsText(results, skipped.length, notStarted.length)}`;
  const remarks = [
    ...skippedFor("unneeded").length > 0 ? [`Not needed: ${listNames(skippedFor("unneeded"))}`] : [],
    ...absentTexts({ ...plan, left: [...new Set([...plan.left, ...skippedFor("left")])] }),
    ...retains || plan.retainsByDefault || end?.valueFault
      ? [end?.isRetained ? "Retained" : "Not retained"]
      : [],
  ];
  const summary = [counts, ...remarks].join(". ");
  const isOk = word === ROLLOUT_DONE && end?.retainFault === "" && (!retains || end.isRetained);
  return {
    results,
    skipped,
    notStarted,
    hasFailure,
    counts,
    remarks,
    summary,
    exitCode: !isOk ? 1 : end.valueFault === undefined ? planExitCode(plan) : retains || plan.wayBack ? 1 : 2,
  };
}

/** 1 if a rollback leaves the bad version retained, 2 if selected members cannot take part, and otherwise 0. */
export function planExitCode(
  { down, silent, older, forgotten = [], withoutSecret = [], wayBack }: RolloutPlan,
): number {
  if (wayBack?.keepsBadValue || wayBack?.valueFault) return 1;
  return down.length + silent.length + older.length + forgotten.length + withoutSecret.length === 0 ? 0 : 2;
}

/** True if a rollback would neither deploy to a host nor retain a value. */
export function hasNothingToDo({ current, targets, wayBack }: RolloutPlan): boolean {
  return current.length === targets.length && !wayBack!.retains;
}

/** True if hosts rejected the version's signature, and no host has changed. */
export function isRejected(results: readonly HostResult[]): boolean {
  return results.some(({ isSignatureRejected }) => isSignatureRejected) &&
    results.every(({ hasNotBegun }) => hasNotBegun);
}

/** Lists the members that are not taking part, grouped by reason. */
export function absentTexts(
  { down = [], silent = [], older = [], left = [], forgotten = [], withoutSecret = [] }: Partial<
    Pick<RolloutPlan, "down" | "silent" | "older" | "left" | "forgotten" | "withoutSecret">
  >,
): string[] {
  return Object.entries({
    "Down": down,
    "No answer": silent,
    "Too old": older,
    "Left the cluster": left,
    "Waiting for a secret": withoutSecret,
    "Version unknown, because the records are lost": forgotten,
  })
    .flatMap(([title, names]) => names.length === 0 ? [] : `${title}: ${listNames(names)}`);
}

/** For example, `1 ok, 1 failed`. */
export function countsText(results: readonly HostResult[], skipped: number, notStarted: number): string {
  const count = (status: string) => results.filter((result) => result.status === status).length;
  const counts = {
    ok: count("ok"),
    skipped,
    failed: count("failed"),
    unknown: count("unknown"),
    "not started": notStarted,
  };
  return Object.entries(counts).filter(([word, number]) => word === "ok" || number > 0)
    .map(([word, number]) => `${number} ${word}`).join(", ");
}
