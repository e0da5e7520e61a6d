/** Finds the checks that fail, the services without a passing copy, and the drains. */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { drainTexts, flapText, type ServiceCheck } from "../service_checks.ts";
import { isDown, servicesOf, troubleText } from "../services.ts";
import { durationText, listNames } from "../text.ts";

/** A failed host can take many services with it. */
const DOWN_MAX = 16;

/** Returns one finding for each failing check. During a drain, a service is expected to be down. */
export function failingChecks(facts: ReportIndex): Finding[] {
  return facts.reports.filter(({ drainedAtMs }) => drainedAtMs === undefined).flatMap((report) =>
    (report.serviceChecks ?? []).filter(({ status, isExcused }) => status === "failing" && !isExcused).map((
      check,
    ): Finding => ({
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

/** Returns one finding for each service without a passing copy, unless {@linkcode failingChecks} tells the cause. */
export function servicesDown(facts: ReportIndex): Finding[] {
  const asked = new Set(facts.reports.map(({ name }) => name));
  return servicesOf(facts.facts.self.members).services.filter(isDown)
    .filter(({ copies }) => !copies.some(({ member, state }) => state === "failing" && asked.has(member)))
    .slice(0, DOWN_MAX).map((service) => ({
      code: "service-down",
      severity: "warning",
      text: `No copy of the service \`${service.name}\` passes.`,
      evidence: [`${troubleText(service)}.`],
      advice: "`serf services NAME` lists the copies. Start or repair one of them.",
      members: [],
    }));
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
  return facts.reports.flatMap((report) => {
    const notes = drainTexts(report);
    return notes.length === 0 ? [] : { member: report.name, note: notes.join(" ") };
  });
}
