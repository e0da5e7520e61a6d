/**
 * Finds failing or flapping health checks, failed deployments, and services with no healthy instances. Each underlying
 * problem is reported only once.
 */
import { advise } from "../advice.ts";
import {
  codeOf,
  detailsOf,
  faultText,
  flaps,
  headlineRun,
  reasonOf,
  symptomOf,
  withoutStop,
} from "../causes/fault_text.ts";
import { faultAgeMs, faultsOn, type HostFault } from "../causes/host_faults.ts";
import { releaseTexts } from "../causes/last_change.ts";
import { isOutageLasting } from "../causes/outage.ts";
import { processOf } from "../causes/process_remedy.ts";
import { type Remedy, remedyFor, REPAIR_ADVICE, SHARED_ADVICE } from "../causes/remedy.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { isFlapping } from "../../report/service_checks.ts";
import { type ServiceState, stateIn } from "../../report/service_state.ts";
import { ageText, listNames } from "../../base/human_text.ts";
import { awaitedName, failingMembers, flappingChecks, SERVICES_MAX, unexcusedChecks } from "./services.ts";
import { takenPortRemedy, withoutEffectsOfTakenPorts } from "./taken_ports.ts";

const EVIDENCE_MAX = 3;
/** The maximum number of findings for one cause. */
const REASONS_MAX = 4;
const FROM_GOSSIP = "This is known only from gossip, which does not include the reason.";

type Judged = HostFault & { readonly remedy: Remedy };

export function brokenServices(facts: ReportIndex): Finding[] {
  const { services } = stateIn(facts.self);
  const awaited = services.filter((service) => awaitedName(facts, service) !== undefined);
  const down = services.filter((service) => service.level === "down" && !awaited.includes(service))
    .slice(0, SERVICES_MAX);
  const faults = judgedFaults(facts, awaited);
  const single = faults.filter((fault) => !down.some((service) => isAbout(fault, service)));
  const ofOneCause = Map.groupBy(
    single,
    (fault) => ["release", "secret", "shared"].includes(fault.remedy.culprit) ? fault.deployment : fault,
  );
  const blamed = new Set(faults.flatMap(({ remedy }) => remedy.members ?? []));
  const isUntold = (member: string) => facts.reportOf(member) === undefined && !blamed.has(member);
  return [
    ...down.map((service) =>
      outageFinding(facts, service, faults.filter((fault) => isAbout(fault, service)))
    ),
    ...[...ofOneCause.values()].flatMap((same) => faultFindings(facts, same)),
    ...unaskedChecks(services.filter((service) => ![...down, ...awaited].includes(service)), isUntold),
    ...unaskedRuns(facts, isUntold),
  ];
}

/** @param awaited the services that cannot pass yet. */
function judgedFaults(facts: ReportIndex, awaited: readonly ServiceState[]): Judged[] {
  const failures = [...unexcusedChecks(facts), ...flappingChecks(facts)]
    .filter(({ check }) => !awaited.some(({ name }) => Object.hasOwn(check.tags, name)));
  return facts.reports.toSorted((a, b) => a.name < b.name ? -1 : 1).flatMap((report) => {
    const checks = failures.filter((failure) => failure.report === report).map(({ check }) => check);
    return faultsOn(facts, report, withoutEffectsOfTakenPorts(checks));
  }).map((fault) => ({ ...fault, remedy: takenPortRemedy(facts, fault) ?? remedyFor(facts, fault) }));
}

/**
 * Hosts share a finding only if they fail in the same way, so that none is shown with another's error or output.
 * @param all a single failure, or all failures caused by one release, secret or shared dependency.
 */
function faultFindings(facts: ReportIndex, all: readonly Judged[]): Finding[] {
  // A flapping check is passing right now, so it has no error of its own to show.
  const failing = all.every(flaps) ? all : all.filter((fault) => !flaps(fault));
  const runsFirst = failing.toSorted((a, b) => Number(!headlineRun(a)) - Number(!headlineRun(b)));
  const groups = [...Map.groupBy(runsFirst, symptomOf).values()].slice(0, REASONS_MAX);
  const told = new Set(hostsOf(groups.flat()));
  const untold = [...new Set([...hostsOf(all), ...groups[0]![0]!.remedy.members ?? []])]
    .filter((member) => !told.has(member)).sort();
  return groups.map((same, index) => faultFinding(facts, same, index === 0 ? untold : []));
}

function hostsOf(faults: readonly Judged[]): string[] {
  return [...new Set(faults.map(({ report }) => report.name))].sort();
}

/** @param untold other hosts with the same cause, for which no finding gives a reason. */
function faultFinding(facts: ReportIndex, same: readonly Judged[], untold: readonly string[]): Finding {
  const first = same[0]!;
  const hosts = hostsOf(same);
  const members = [...hosts, ...untold].sort();
  return {
    code: codeOf(first),
    severity: "warning",
    text: faultText(first, members.length === 1 ? facts.describe(members[0]!) : listNames(hosts)),
    evidence: [
      ...untold.length > 0 ? [`It has also failed on ${listNames(untold)}.`] : [],
      ...[...reasonsFor(first), ...hosts.length === 1 ? detailsOf(first) : []].slice(0, EVIDENCE_MAX),
    ],
    advice: first.remedy.advice,
    members,
    ...attachmentsOf(same, first),
  };
}

function outageFinding(facts: ReportIndex, service: ServiceState, faults: readonly Judged[]): Finding {
  const members = failingMembers(service);
  const checks = faults.flatMap(({ checks }) => checks).filter(({ tags }) =>
    Object.hasOwn(tags, service.name)
  );
  const [reason, ...others] = new Set(checks.map(({ reason }) => withoutStop(reason)));
  const isOneReason = reason !== undefined && others.length === 0;
  const decisive = faults.find(({ remedy }) => remedy.culprit === "release" || remedy.culprit === "secret") ??
    faults.find(({ remedy }) => remedy.culprit === "shared") ??
    faults.find(({ remedy }) => remedy.culprit === "host") ?? (members.length === 1 ? faults[0] : undefined);
  const news = faults.filter((fault) => !isOneReason || !reasonOf(fault).includes(reason));
  const attachments = attachmentsOf(faults, decisive);
  // The output is shown below the text, which must say whose it is.
  const quoted = isOneReason
    ? undefined
    : faults.find(({ checks }) =>
      checks.some(({ explanation }) =>
        explanation !== undefined && explanation.lines === attachments.explanation
      )
    );
  return {
    code: "service-down",
    severity: isOutageLasting(facts, service) ? "error" : "warning",
    text: `No copy of the service \`${service.name}\` is passing.` +
      (members.length === 0
        ? ""
        : ` It is failing on ${listNames(members)}${isOneReason ? `: ${reason}` : ""}.`) +
      (quoted === undefined ? "" : ` The output is from ${quoted.report.name}.`),
    evidence: [
      ...decisive === undefined ? releaseTexts(faults[0]?.deployment) : reasonsFor(decisive),
      // The timing helps the user judge whether the release or a shared dependency could be the cause.
      ...faults.length === 0 || decisive?.remedy.culprit === "host"
        ? []
        : [`The first copy started failing ${ageText(Math.max(...faults.map(faultAgeMs)))}.`],
      ...service.parts.every(({ condition }) => condition === "failing") ? [] : [`${service.trouble}.`],
    ].slice(0, EVIDENCE_MAX).concat(
      news.slice(0, REASONS_MAX).map((fault) => faultText(fault, fault.report.name)),
    ),
    advice: decisive?.remedy.advice ?? outageAdvice(service, faults),
    members,
    ...attachments,
  };
}

/** The release is named only if the advice is about it. */
function reasonsFor({ remedy: { culprit, reasons, advice }, deployment }: Judged): string[] {
  const isAboutRelease = culprit === "release" || culprit !== "secret" && advice.includes("`serf rollback");
  return [...isAboutRelease ? releaseTexts(deployment) : [], ...reasons];
}

function outageAdvice(service: ServiceState, faults: readonly Judged[]): string {
  const list = advise`\`${servicesCommand(service)}\` lists the copies.`;
  return faults.some(({ deployment }) => deployment?.release)
    ? `Nothing points to the new version. ${SHARED_ADVICE} ${list}`
    : `${list} Start or fix one of them.`;
}

function attachmentsOf(
  faults: readonly Judged[],
  decisive: Judged | undefined,
): Pick<Finding, "explanation" | "deployment"> {
  const explanations = [decisive ?? [], faults].flat().flatMap(({ checks }) =>
    checks.flatMap(({ explanation }) => explanation ?? [])
  );
  const state = decisive && processOf(decisive.checks)?.state;
  const explanation = (explanations.find(({ process }) => process === state) ?? explanations[0])?.lines;
  const deployment = decisive?.remedy.culprit === "release" ? decisive.deployment!.name : decisive?.run?.name;
  return { ...explanation && { explanation }, ...deployment !== undefined && { deployment } };
}

/** In a large cluster, not every member is queried. Gossip shows that their copies are failing, but not why. */
function unaskedChecks(services: readonly ServiceState[], isUntold: (member: string) => boolean): Finding[] {
  return services.flatMap((service): Finding[] => {
    const members = failingMembers(service).filter(isUntold);
    return members.length === 0 ? [] : [{
      code: "check-failing",
      severity: "warning",
      text: `The service \`${service.name}\` is failing on ${listNames(members)}.`,
      evidence: [FROM_GOSSIP],
      advice: advise`\`${servicesCommand(service)}\` shows the reason. ` + REPAIR_ADVICE,
      members,
    }];
  }).slice(0, SERVICES_MAX);
}

/** Reports failed runs on members that were not queried. The event names are untrusted. */
function unaskedRuns(facts: ReportIndex, isUntold: (member: string) => boolean): Finding[] {
  return stateIn(facts.self).failedRuns.flatMap(({ name, members: all }): Finding[] => {
    const members = all.filter(isUntold);
    const subject = name === "" ? "a retained event" : `the event \`${name}\``;
    return members.length === 0 ? [] : [{
      code: "retained-failed",
      severity: "warning",
      text: `The last run of ${subject} has failed on ${listNames(members)}.`,
      evidence: [FROM_GOSSIP],
      advice: advise`Run \`serf doctor\` on ${members[0]!} to see the reason.`,
      members,
      ...name !== "" && { deployment: name },
    }];
  }).slice(0, SERVICES_MAX);
}

function isAbout({ checks }: HostFault, { name }: ServiceState): boolean {
  return checks.some((check) => Object.hasOwn(check.tags, name) && !isFlapping(check));
}

/** The name comes from another member, so it is included only if it has no special characters. */
function servicesCommand({ name }: ServiceState): string {
  return /^\w[\w.-]*$/.test(name) ? `serf services ${name}` : "serf services";
}
