/** Finds the checks that fail, the services without a passing copy, and the drains. */
import type { Finding, Remark } from "../finding.ts";
import type { AgentReport } from "../report.ts";
import type { ReportIndex } from "../report_index.ts";
import { drainTexts, flapText, type ServiceCheck, STEADY_MS } from "../service_checks.ts";
import { type ServiceState, stateIn, textOf } from "../service_state.ts";
import { durationText, hostOf, listNames } from "../text.ts";
import { advise } from "../advice.ts";

/** A failed host can take many services with it. */
const SERVICES_MAX = 16;
const EVIDENCE_MAX = 8;
const REPAIR_ADVICE =
  "Repair the service, or correct the check. Its tags return by themselves when it passes.";

export interface Failure {
  readonly report: AgentReport;
  readonly check: ServiceCheck;
}

/** Returns one finding for each failing check, unless its service is down. */
export function failingChecks(facts: ReportIndex): Finding[] {
  const { services } = stateIn(facts.self);
  const down = [
    ...services.filter((service) => awaitedName(facts, service) !== undefined),
    ...outages(facts),
  ];
  const told = failuresOf(facts, services).filter((failure) =>
    !down.some(({ name }) => isAbout(failure, name))
  );
  return [
    ...told.map((failure): Finding => ({
      code: "check-failing",
      severity: "warning",
      text: failureText(facts, failure),
      evidence: evidenceOf(failure.check),
      advice: REPAIR_ADVICE,
      members: [failure.report.name],
      ...failure.check.explanation && { explanation: failure.check.explanation.lines },
    })),
    ...services.filter((service) => !down.includes(service)).flatMap((service) =>
      unaskedFailures(facts, service)
    )
      .slice(0, SERVICES_MAX),
  ];
}

/** The failing checks that have no excuse, whether or not their service is down. */
export function unexcusedChecks(facts: ReportIndex): Failure[] {
  return failuresOf(facts, stateIn(facts.self).services);
}

/** A large cluster has members that a diagnosis does not ask. Gossip tells that their copies fail, but not why. */
function unaskedFailures(facts: ReportIndex, service: ServiceState): Finding[] {
  const members = failingMembers(service).filter((member) => facts.reportOf(member) === undefined);
  return members.length === 0 ? [] : [{
    code: "check-failing",
    severity: "warning",
    text: `The service \`${service.name}\` fails on ${listNames(members)}.`,
    evidence: ["This is known from gossip alone. The diagnosis has no report with the reason."],
    advice: advise`\`${servicesCommand(service)}\` asks for the reason. ` + REPAIR_ADVICE,
    members,
  }];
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

/** Returns one finding for each service without a passing copy. Its failing checks are the evidence. */
export function servicesDown(facts: ReportIndex): Finding[] {
  const { services } = stateIn(facts.self);
  const failures = failuresOf(facts, services);
  return outages(facts).map((service) => {
    const own = failures.filter((failure) => isAbout(failure, service.name));
    const members = failingMembers(service);
    const [reason, ...others] = new Set(own.map(({ check }) => check.reason.replace(/\.$/, "")));
    const cause = reason === undefined || others.length > 0 ? "" : `: ${reason}`;
    const explanation = own.find(({ check }) => check.explanation)?.check.explanation?.lines;
    return {
      code: "service-down",
      severity: "warning",
      text: `No copy of the service \`${service.name}\` passes.` +
        (members.length === 0 ? "" : ` It fails on ${listNames(members)}${cause}.`),
      evidence: [`${service.trouble}.`, ...own.map((failure) => failureText(facts, failure))].slice(
        0,
        EVIDENCE_MAX,
      ),
      advice: advise`\`${servicesCommand(service)}\` lists the copies. Start or repair one of them.`,
      members,
      ...explanation && { explanation },
    };
  });
}

/** A service that was only just set up cannot pass, so that is no fault. */
export function undeployedServices(facts: ReportIndex): Remark[] {
  return stateIn(facts.self).services.flatMap((service): Remark[] => {
    const name = awaitedName(facts, service);
    const members = failingMembers(service);
    return name === undefined ? [] : [{
      code: "service-undeployed",
      text: `The service ${service.name} on ${listNames(members)} waits for the first roll-out of '${name}'.`,
      members,
    }];
  }).slice(0, SERVICES_MAX);
}

/**
 * The retained name whose first deployment a service waits for. Undefined unless all its hosts say so: one that was not
 * asked can have served.
 */
function awaitedName(facts: ReportIndex, service: ServiceState): string | undefined {
  if (service.level !== "down") return undefined;
  const hasRun = (name: string) =>
    facts.reports.some(({ deployed }) => deployed?.some((run) => run.name === name));
  const names = service.parts.map(({ member }) =>
    facts.reportOf(member)?.undeployedServices?.find((each) => each.service === service.name)?.name
  );
  return names.every((name) => name !== undefined && !hasRun(name)) ? names[0] : undefined;
}

/** A deployment and a leave are on purpose. Drains and restarts have their own notes. */
export function reducedServices(facts: ReportIndex): Remark[] {
  return stateIn(facts.self).services.flatMap(({ name, passing, parts }): Remark[] => {
    const away = parts.filter(({ condition }) => condition === "deploying" || condition === "left");
    return away.length === 0 ? [] : [{
      code: "service-reduced",
      text: `The service ${name} has ${passing} passing ${passing === 1 ? "copy" : "copies"}: ${
        textOf(away, parts)
      }.`,
      members: [...new Set(away.map(({ member }) => member))],
    }];
  }).slice(0, SERVICES_MAX);
}

function outages(facts: ReportIndex): ServiceState[] {
  return stateIn(facts.self).services
    .filter((service) => service.level === "down" && awaitedName(facts, service) === undefined)
    .slice(0, SERVICES_MAX);
}

function failingMembers({ parts }: ServiceState): string[] {
  return [...new Set(parts.filter(({ condition }) => condition === "failing").map(({ member }) => member))];
}

/** During a drain, and while a deployment is at work on it, a service is expected to be down. */
function failuresOf(facts: ReportIndex, services: readonly ServiceState[]): Failure[] {
  const isDeployed = (member: string, [service, value]: [string, string]) =>
    services.find(({ name }) => name === service)?.parts.some((part) =>
      part.member === member && part.value === value && part.condition === "deploying"
    );
  return facts.reports.filter(({ drainedAtMs }) => drainedAtMs === undefined).flatMap((report) =>
    (report.serviceChecks ?? []).filter(({ status, isExcused }) => status === "failing" && !isExcused)
      .filter(({ tags }) => !Object.entries(tags).some((tag) => isDeployed(report.name, tag)))
      .map((check) => ({ report, check }))
  );
}

function isAbout({ check }: Failure, service: string): boolean {
  return Object.hasOwn(check.tags, service);
}

function failureText(facts: ReportIndex, { report, check }: Failure): string {
  return `The check \`${check.name}\` has failed on ${facts.describe(report.name)} for ${
    durationText(Math.max(0, report.writtenAtMs - check.sinceMs))
  }: ${check.reason.replace(/\.$/, "")}.`;
}

/** Another member has chosen the name, so only a plain one goes into a command. */
function servicesCommand({ name }: ServiceState): string {
  return /^\w[\w.-]*$/.test(name) ? `serf services ${name}` : "serf services";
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
