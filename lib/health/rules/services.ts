/** Finds the checks that fail, the services without a passing copy, and the drains. */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { drainTexts, flapText, type ServiceCheck, STEADY_MS } from "../service_checks.ts";
import { isDown, servicesOf, troubleText } from "../services.ts";
import { durationText, hostOf, listNames } from "../text.ts";
import { advise } from "../advice.ts";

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
      ...check.explanation && { explanation: check.explanation.lines },
    }))
  );
}

/** Finds the checks that pass at this moment, but have failed again and again. */
export function flappingChecks(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, writtenAtMs, serviceChecks = [] }) =>
    serviceChecks.filter(({ status, falls = 0, isExcused }) =>
      status === "passing" && falls > 0 && !isExcused
    )
      .map((check): Finding => ({
        code: "check-flapping",
        severity: "warning",
        text: `The check \`${check.name}\` flaps on ${facts.describe(name)}.`,
        evidence: [
          `It has begun to fail at least ${check.falls} times within ten minutes.`,
          `It has passed for ${
            durationText(Math.max(0, writtenAtMs - check.sinceMs))
          }. This warning ends after ${durationText(STEADY_MS)}.`,
        ],
        advice:
          "`serf history` has the reasons. Repair the service, or raise `timeout` or `threshold` of the check, and reload.",
        members: [name],
      }))
  );
}

/** Finds the copies that pass their check, although clients cannot connect. */
export function closedCopies(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, closedCopies = [] }) =>
    closedCopies.map(({ service, address }): Finding => ({
      code: "service-unreachable",
      severity: "warning",
      text: unreachableCopyText(service, name, address),
      evidence: [`${name} itself is refused there. Its check passes, because it asks at another address.`],
      advice: advise`Let the service listen on ${
        hostOf(address)
      }, or on all addresses. If it does, a firewall rejects the port.`,
      members: [name],
    }))
  );
}

export function unreachableCopyText(service: string, member: string, address: string): string {
  return `The service \`${service}\` on ${member} is published at ${address}, but connections to it fail.`;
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
