/**
 * Formats the state of a host's deployment for display. Both the CLI and the dashboard use this file, so it must work
 * in a browser.
 */
import { ageText, listNames } from "../../base/human_text.ts";
import type { FailedRun, RunGroup, RunSummary } from "./inventory.ts";
import type { PresentVersion } from "./progress.ts";

/** The maximum number of versions listed in one message. */
const LISTED_MAX = 8;

/** For example, `by alice on lb`, or `from lb` if the user is unknown. Returns "" if the member is unknown too. */
export function requesterText({ by, from }: { readonly by: string; readonly from: string }): string {
  if (by !== "") return `by ${by} on ${from}`;
  return from === "" ? "" : `from ${from}`;
}

export function versionText({ version, label }: Pick<RunGroup, "version" | "label">): string {
  return version === undefined ? "(unknown)" : label || version || "(no payload)";
}

/** For example, `FAILED 5 min ago, by alice on lb: exit status 3`. */
export function runText(run: RunSummary): string {
  const { state, ageMs, failedAgeMs = ageMs, failure } = run;
  const stateText = state === "ok" ? "" : state === "failed" ? "FAILED " : `${state.toUpperCase()}, began `;
  const trigger = triggerText(run);
  const stage = run.hasNotBegun ? ", not installed" : "";
  return `${stateText}${ageText(failedAgeMs)}${trigger && `, ${trigger}`}${stage}${
    failure && `: ${failure}`
  }`;
}

/** For example, `FAILED on web1 5 min ago, and was taken back: exit status 3`. */
export function takenBackText({ member, ageMs, failure }: FailedRun): string {
  return `FAILED on ${member} ${ageText(ageMs)}, and was taken back${failure && `: ${failure}`}`;
}

/** For example, `Now v2 runs on web1 and web2; v3 has failed on web3`. */
export function presentText(versions: readonly PresentVersion[]): string {
  const parts = versions.slice(0, LISTED_MAX).map((each) =>
    `${versionText(each)} ${each.hasFailed ? "has failed" : "runs"} on ${listNames(each.members)}`
  );
  const rest = versions.length > LISTED_MAX ? ["'serf deployed' shows the others"] : [];
  return parts.length === 0 ? "No host tells a version" : `Now ${[...parts, ...rest].join("; ")}`;
}

function triggerText(run: RunSummary): string {
  if (run.way === "catch-up") return run.state === "ok" ? "caught up" : "in a catch-up";
  return `${run.way === "event" ? "an event " : ""}${requesterText(run)}`.trim();
}
