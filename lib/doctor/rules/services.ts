/** Finds failing or flapping health checks, and service instances that are intentionally unavailable. */
import type { Remark } from "../finding.ts";
import { sharedRemarks } from "../remarks.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { drainTexts, isFlapping, type ServiceCheck } from "../../report/service_checks.ts";
import { type Part, partOf, type ServiceState, stateIn, textOf } from "../../report/service_state.ts";
import { listNames } from "../../base/human_text.ts";

/** Limits how many services are reported, because one failed host can take many down with it. */
export const SERVICES_MAX = 16;

export interface Failure {
  readonly report: AgentReport;
  readonly check: ServiceCheck;
}

/** The failing checks that have no excuse, whether or not their service is down. */
export function unexcusedChecks(facts: ReportIndex): Failure[] {
  return failuresOf(facts, stateIn(facts.self).services);
}

/** Finds checks that are passing right now, but have failed repeatedly. */
export function flappingChecks({ reports }: ReportIndex): Failure[] {
  return reports.flatMap((report) =>
    (report.serviceChecks ?? []).filter(isFlapping).map((check) => ({ report, check }))
  );
}

export function unreachableCopyText(service: string, member: string, address: string): string {
  return `The service \`${service}\` on ${member} is published at ${address}, but connections to it fail.`;
}

/** A service cannot pass before its first deployment, so this is only a remark. */
export function undeployedServices(facts: ReportIndex): Remark[] {
  return stateIn(facts.self).services.flatMap((service): Remark[] => {
    const name = awaitedName(facts, service);
    const members = failingMembers(service);
    return name === undefined ? [] : [{
      code: "service-undeployed",
      text: `The service ${service.name} on ${
        listNames(members)
      } is waiting for the first rollout of '${name}'.`,
      members,
    }];
  }).slice(0, SERVICES_MAX);
}

/**
 * The name of the retained event whose first deployment a service is waiting for. Undefined unless all of the service's
 * hosts confirm this, because a host that was not queried may have served already.
 */
export function awaitedName(facts: ReportIndex, service: ServiceState): string | undefined {
  if (service.level !== "down") return undefined;
  const hasRun = (name: string) =>
    facts.reports.some(({ deployed }) => deployed?.some((run) => run.name === name));
  const names = service.parts.map(({ member }) =>
    facts.reportOf(member)?.undeployedServices?.find((each) => each.service === service.name)?.name
  );
  return names.every((name) => name !== undefined && !hasRun(name)) ? names[0] : undefined;
}

export function startingServices({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap(({ name: member, serviceChecks = [] }) =>
    serviceChecks.filter(({ isStarting }) => isStarting).map(({ name }) => ({
      member,
      text: (hosts: string) => `The service ${name} is starting on ${hosts}. Its check has a minute to pass.`,
    }))
  );
  return sharedRemarks("service-starting", remarks);
}

/**
 * A host that never returns from a reboot looks like one that was removed on purpose, so this is only a remark. Drains
 * and restarts have their own notes.
 */
export function reducedServices({ self }: ReportIndex): Remark[] {
  const states = new Map(stateIn(self).services.map((service) => [service.name, service]));
  const unreplaced = unreplacedHosts(self);
  return [...new Set([...states.keys(), ...unreplaced.keys()])].flatMap((name): Remark[] => {
    const { passing = 0, parts = [] } = states.get(name) ?? {};
    const listed = new Set(parts.map(({ member }) => member));
    const earlier = (unreplaced.get(name) ?? []).filter((member) => !listed.has(member))
      .map((member) => partOf({ member, services: [name], isRestarting: false }));
    const all = [...parts, ...earlier];
    const away = all.filter(({ condition }) => condition === "deploying" || condition === "left");
    const copies = passing === 1 ? "copy" : "copies";
    return away.length === 0 ? [] : [{
      code: "service-reduced",
      text: `The service ${name} has ${passing} passing ${copies}: ${textOf(away, all)}.`,
      members: [...new Set(away.map(({ member }) => member))],
    }];
  }).slice(0, SERVICES_MAX);
}

/**
 * For each service, the members that left and whose copies were not replaced. A new copy counts as replacing the one
 * that left earliest.
 */
function unreplacedHosts({ members }: AgentReport): Map<string, string[]> {
  const copies = members.flatMap((member) =>
    (member.copies ?? []).map(({ service }) => ({ service, member }))
  );
  return new Map(Array.from(Map.groupBy(copies, ({ service }) => service), ([service, same]) => {
    const left = same.map(({ member }) => member).filter(({ status }) => status === "left")
      .sort((a, b) => b.statusAtMs - a.statusAtMs);
    const before = left.reduce((most, { copiesAtLeave }) => Math.max(most, copiesAtLeave?.[service] ?? 0), 0);
    const missing = Math.max(0, before - (same.length - left.length));
    return [service, left.slice(0, missing).map(({ name }) => name).sort()];
  }));
}

/**
 * Finds services whose copies are all drained or on hosts that left. This may be maintenance, so it is not a finding.
 * It still gets a note because, unlike a deployment or startup, it won't end by itself.
 */
export function unservedServices(facts: ReportIndex): string[] {
  const isAway = ({ condition }: Part) => condition === "drained" || condition === "left";
  return stateIn(facts.self).services.filter(({ parts }) => parts.every(isAway)).slice(0, SERVICES_MAX)
    .map(({ name, trouble }) => `Nothing serves ${name}: ${trouble}.`);
}

export function failingMembers({ parts }: ServiceState): string[] {
  return [...new Set(parts.filter(({ condition }) => condition === "failing").map(({ member }) => member))];
}

/** Ignores services that are drained or being deployed, because they are expected to be down. */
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

/** Drains are intentional, so they are notes rather than findings. */
export function drains(facts: ReportIndex): { member: string; note: string }[] {
  return facts.reports.flatMap((report) => {
    const notes = drainTexts(report);
    return notes.length === 0 ? [] : { member: report.name, note: notes.join(" ") };
  });
}
