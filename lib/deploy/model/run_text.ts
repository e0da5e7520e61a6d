/** Describes a run, for the commands and the dashboard. So this file must work in a browser. */
import { ageText } from "../../health/text.ts";
import type { FailedRun, RunGroup, RunSummary } from "./inventory.ts";

/** Such as `by alice on lb`, or `from lb` if the user is unknown; "" if the member is unknown too. */
export function requesterText({ by, from }: { readonly by: string; readonly from: string }): string {
  if (by !== "") return `by ${by} on ${from}`;
  return from === "" ? "" : `from ${from}`;
}

export function versionText({ version, label }: Pick<RunGroup, "version" | "label">): string {
  return version === undefined ? "(unknown)" : label || version || "(no payload)";
}

/** Such as `FAILED 5 min ago, by alice on lb: exit status 3`. */
export function runText(run: RunSummary): string {
  const { state, ageMs, failedAgeMs = ageMs, failure } = run;
  const stateText = state === "ok" ? "" : state === "failed" ? "FAILED " : `${state.toUpperCase()}, began `;
  const trigger = triggerText(run);
  const stage = run.hasNotBegun ? ", not installed" : "";
  return `${stateText}${ageText(failedAgeMs)}${trigger && `, ${trigger}`}${stage}${
    failure && `: ${failure}`
  }`;
}

/** Such as `FAILED on web1 5 min ago, and was taken back: exit status 3`. */
export function takenBackText({ member, ageMs, failure }: FailedRun): string {
  return `FAILED on ${member} ${ageText(ageMs)}, and was taken back${failure && `: ${failure}`}`;
}

function triggerText(run: RunSummary): string {
  if (run.way === "catch-up") return run.state === "ok" ? "caught up" : "in a catch-up";
  return `${run.way === "event" ? "an event " : ""}${requesterText(run)}`.trim();
}
