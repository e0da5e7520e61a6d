/** Finds the services whose checks fail, and the agents that are drained. */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { drainText, flapText, type ServiceCheck } from "../service_checks.ts";
import { durationText, listNames } from "../text.ts";

/** Returns one finding for each failing check. During a drain, a service is expected to be down. */
export function failingChecks(facts: ReportIndex): Finding[] {
  return facts.reports.filter(({ drainedAtMs }) => drainedAtMs === undefined).flatMap((report) =>
    (report.serviceChecks ?? []).filter(({ status }) => status === "failing").map((check): Finding => ({
      code: "check-failing",
      severity: "warning",
      text: `The check \`${check.name}\` has failed on ${facts.describe(report.name)} for ${
        durationText(Math.max(0, report.writtenAtMs - check.sinceMs))
      }: ${check.reason.replace(/\.$/, "")}.`,
      evidence: evidenceOf(check),
      advice: "Repair the service, or correct the check. Its tags return by themselves when it passes.",
      members: [report.name],
    }))
  );
}

function evidenceOf({ tags, runs, failures, delayMs }: ServiceCheck): string[] {
  const names = Object.keys(tags);
  return [
    ...names.length === 0
      ? []
      : [`The member lacks the tag${names.length === 1 ? "" : "s"} ${listNames(names)}.`],
    `${failures} of ${runs} runs have failed since the agent started.`,
    ...delayMs === 0 ? [] : [`${flapText(delayMs)}.`],
  ];
}

/** A drain is on purpose, so it is a note and not a finding. */
export function drains(facts: ReportIndex): { member: string; note: string }[] {
  return facts.reports.flatMap(({ name, writtenAtMs, drainedAtMs }) =>
    drainedAtMs === undefined ? [] : { member: name, note: drainText(name, writtenAtMs - drainedAtMs) }
  );
}
