/**
 * Groups related `serf doctor` findings so that the dashboard shows each failure only once. For example, a failed
 * deployment is grouped with the failed handler or health check that caused it.
 */
import type { Finding, FindingCode } from "../doctor/finding.ts";
import { type FindingGroup, groupAlike } from "../doctor/finding_groups.ts";

const ECHO_CODES: readonly FindingCode[] = ["handler-failed", "check-failing", "service-down"];

export interface Faults {
  /** The findings that do not just repeat the error of a failed run. */
  readonly findings: readonly Finding[];
  /** One group per list entry. Findings that repeat a run's error come last in that run's group. */
  readonly groups: readonly FindingGroup[];
}

export function faultsOf(all: readonly Finding[]): Faults {
  const runs = all.filter(({ code }) => code === "retained-failed");
  const byRun = Map.groupBy(all, (finding) => echoedRun(finding, runs));
  const findings = byRun.get(undefined) ?? [];
  const groups = groupAlike(findings)
    .map((group): FindingGroup => [...group, ...group.flatMap((run) => byRun.get(run) ?? [])]);
  return { findings, groups };
}

/**
 * Splits a message such as `It fails on web1 (10.0.0.1:7946): exit status 3.` into a headline and a cause. If the
 * message gives no cause, `cause` is "".
 */
export function splitCause(text: string): { readonly headline: string; readonly cause: string } {
  const at = text.indexOf(": ");
  return at < 0
    ? { headline: text, cause: "" }
    : { headline: text.slice(0, at + 2), cause: text.slice(at + 2) };
}

/** True if one of the findings has this error, so that other parts of the page need not repeat it. */
export function isTold(failure: string, findings: readonly Finding[]): boolean {
  return failure !== "" && findings.some(({ text }) => text.includes(failure.replace(/\.$/, "")));
}

/** @returns the first matching run, if every member in the finding has a failed run with the same error. */
function echoedRun(
  { code, severity, members, text }: Finding,
  runs: readonly Finding[],
): Finding | undefined {
  // Never bury an error in the details of a warning.
  if (!ECHO_CODES.includes(code) || severity === "error") return undefined;
  const same = runs.filter((run) => isTold(splitCause(text).cause, [run]));
  const own = members.map((member) => same.find((run) => run.members.includes(member)));
  return own.includes(undefined) ? undefined : own[0];
}
