/** Recognizes the failures that have to do with secrets. A new secret leaves the version and its release unchanged. */
import { listNames } from "../../base/human_text.ts";
import { MAY_BE_SECRET } from "../../base/recognized_texts.ts";
import { ageOf } from "../../report/secret_rows.ts";
import type { SecretGroup } from "../../report/secrets.ts";
import { advise } from "../advice.ts";
import { type BrokenRun, faultAgeMs, type HostFault, precedesRun } from "./host_faults.ts";
import { FRESH_RELEASE_MS, type Spread, SURVEY_MS } from "./spread.ts";

/** Starts the advice to roll back a secret. Any other suggestion of a rollback is about the version. */
export const UNDO_SECRET = "Undo the change of";

export function lacksSecretsKey({ failure, details }: BrokenRun): boolean {
  return details?.hasNotBegun === true && failure.includes(MAY_BE_SECRET);
}

export function keyAdvice(name: string, members: readonly string[]): string {
  return advise`In the handler for user:${name} on ${
    listNames(members)
  }, list the files that differ between hosts under ` +
    '`"secrets"`, or set `"secrets": []` if none does, and run `serf reload` there.';
}

/**
 * The host's secret, if sending it was the event's last change, the failure began soon afterwards, and no host is
 * serving with it. A plain rollback undoes exactly that change.
 */
export function suspectSecret(fault: HostFault, { same, other }: Spread): SecretGroup | undefined {
  const { report, deployment } = fault;
  const newest = deployment?.secrets?.toSorted((a, b) => ageOf(a) - ageOf(b)) ?? [];
  const last = newest.filter((group) => ageOf(group) === ageOf(newest[0]!))
    .filter(({ state }) => state === "current" || state === "trying");
  const own = last.find(({ members }) => members.includes(report.name));
  if (own?.sent?.ageMs === undefined || precedesRun(fault)) return undefined;
  const { ageMs, version } = own.sent;
  const { release } = deployment!;
  // A release is older than the secret that came with it, by the time that it waited for its turn.
  if (release === undefined || release.ageMs < ageMs || version === release.version && !release.isTakenBack) {
    return undefined;
  }
  const delayMs = ageMs - faultAgeMs(fault);
  const serving = new Set([...same.serving, ...other.serving]);
  const hasWorked = last.some(({ members }) => members.some((member) => serving.has(member)));
  return hasWorked || delayMs < -SURVEY_MS || delayMs > FRESH_RELEASE_MS ? undefined : own;
}
