/**
 * Groups related symptoms on a host into a single problem, such as a failed deployment and the health check failures
 * that it caused.
 */
import type { FailedRun } from "../../report/deployments.ts";
import type { Installation, RunFailure } from "../../report/installations.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import type { ServiceCheck } from "../../report/service_checks.ts";
import { runsOn, type SurveyedDeployment } from "./surveyed.ts";

/** How long a failed rollout is reported. The limit does not apply to the failed run of a retained event. */
const FAILED_ROLLOUT_MS = 3_600_000;
/**
 * With less free space than this, a failed run is blamed on the disk. The agent itself rejects files below 32 MB free.
 */
const ROOM_BYTES_MIN = 50_000_000;
/** With less free space than this, even small writes are about to fail. */
const FULL_DISK_BYTES = 1_000_000;
/** Two timestamps for the same moment can differ by this much in a report. */
const ROUNDING_MS = 100;

export interface BrokenRun {
  readonly name: string;
  readonly atMs: number;
  readonly failure: string;
  /** Defined only if the event is retained, and the host is behind or has a broken version. */
  readonly retained: FailedRun | undefined;
  /** Undefined if the report has no room for this event. */
  readonly details: RunFailure | undefined;
}

/** Either a failed run with its related checks, or exactly one check with no run. */
export interface HostFault {
  readonly report: AgentReport;
  readonly run: BrokenRun | undefined;
  readonly checks: readonly ServiceCheck[];
  /** The deployment that the run belongs to or, if there is no run, the service's most recent deployment. */
  readonly deployment: SurveyedDeployment | undefined;
  readonly installation: Installation | undefined;
  /** The file set IDs that hosts report for the retained version. There is only one, unless the hosts disagree. */
  readonly retainedFiles: readonly string[];
}

/** @param checks the host's failing or flapping checks, excluding excused ones. */
export function faultsOn(
  facts: ReportIndex,
  report: AgentReport,
  checks: readonly ServiceCheck[],
): HostFault[] {
  const faultOf = (name: string | undefined, run: BrokenRun | undefined, own: readonly ServiceCheck[]) => ({
    report,
    run,
    checks: own,
    deployment: deploymentNamed(facts, name),
    installation: installationOn(report, name),
    retainedFiles: retainedFilesOf(facts, name),
  });
  // A host that is waiting for files gets a separate finding, which already explains why nothing could start.
  const awaited = (report.awaitedFiles ?? []).map(({ name }) => name);
  const runs = brokenRuns(facts, report).filter(({ name, details }) =>
    !(details?.hasNotBegun && awaited.includes(name))
  );
  const unexplained = checks.filter((check) => awaited.length === 0 || !hasNeverPassed(check));
  const byRun = Map.groupBy(unexplained, (check) => runs.find((run) => explains(report, run, check)));
  return [
    ...(byRun.get(undefined) ?? []).map((check) =>
      faultOf(deployerOf(facts, report, Object.keys(check.tags))?.name, undefined, [check])
    ),
    ...runs.map((run) => faultOf(run.name, run, byRun.get(run) ?? [])),
  ];
}

export function brokenRuns(facts: ReportIndex, report: AgentReport): BrokenRun[] {
  const { failedRuns = [], installations = [] } = report;
  const ofRetained = failedRuns.map((run): BrokenRun => {
    const details = installationOn(report, run.name)?.failure;
    return { ...run, retained: run, details: details?.atMs === run.atMs ? details : undefined };
  });
  const ofOthers = installations.flatMap(({ name, failure: details }): BrokenRun[] => {
    if (!details?.isRollout || failedRuns.some((run) => run.name === name)) return [];
    if (refusedRuns(facts, report).some((run) => run.name === name)) return [];
    const isNews = lacksRoom(report) || isCurrent(deploymentNamed(facts, name), report, details);
    return isNews
      ? [{ name, atMs: details.atMs, failure: details.failure, retained: undefined, details }]
      : [];
  });
  return [...ofRetained, ...ofOthers];
}

/** The rollouts that this host's `prepare` command rejected before any host started deploying. They broke nothing. */
export function refusedRuns(facts: ReportIndex, report: AgentReport): (RunFailure & { name: string })[] {
  if (lacksRoom(report)) return [];
  return (report.installations ?? []).flatMap(({ name, failure }) => {
    if (!failure?.isRollout || !failure.isRefused) return [];
    const hasBegun = deploymentNamed(facts, name)?.runs.some(({ version, isLastRelease }) =>
      isLastRelease && version === failure.version
    );
    return hasBegun ? [] : { ...failure, name };
  });
}

/** True if the check has not passed since the agent started. */
export function hasNeverPassed({ runs, failures }: ServiceCheck): boolean {
  return runs === failures;
}

export function lacksRoom({ freeBytes = Infinity }: AgentReport): boolean {
  return freeBytes < ROOM_BYTES_MIN;
}

/** A very small disk, such as a tmpfs for the snapshot alone, is full only if less than a tenth of it is free. */
export function isDiskFull({ freeBytes = Infinity, diskBytes = Infinity }: AgentReport): boolean {
  return freeBytes < FULL_DISK_BYTES && freeBytes <= diskBytes / 10;
}

/** True if every failing check was already failing before this run began, even though the previous run succeeded. */
export function precedesRun({ run, checks, installation }: HostFault): boolean {
  if (run === undefined || !installation?.hasWayBack || run.details?.followsFailure) return false;
  return checks.some(({ status }) => status === "failing") && !hasFailedSinceRun(run, checks);
}

/** True if a check started failing during or after the run. */
export function hasFailedSinceRun(run: BrokenRun, checks: readonly ServiceCheck[]): boolean {
  return checks.some(({ status, sinceMs }) => status === "failing" && sinceMs >= run.atMs - ROUNDING_MS);
}

export function installationOn(report: AgentReport, name: string | undefined): Installation | undefined {
  return report.installations?.find((each) => each.name === name);
}

/** How long the host has had this problem. */
export function faultAgeMs({ report, run, checks }: HostFault): number {
  return report.writtenAtMs - Math.min(run?.atMs ?? Infinity, ...checks.map(({ sinceMs }) => sinceMs));
}

function retainedFilesOf({ reports }: ReportIndex, name: string | undefined): string[] {
  const sets = reports.flatMap(({ keptSets = [] }) => keptSets).filter((set) =>
    set.name === name && set.isRetained
  );
  return [...new Set(sets.map(({ files }) => files))];
}

function deploymentNamed({ facts }: ReportIndex, name: string | undefined): SurveyedDeployment | undefined {
  return facts.deployments?.find((each) => each.name === name);
}

/**
 * False if the failed rollout no longer matters: it is old, was rolled back, was superseded by another release, or was
 * itself a rollback whose checks eventually passed.
 */
function isCurrent(
  deployment: SurveyedDeployment | undefined,
  { writtenAtMs }: AgentReport,
  { version, atMs, failedAtMs, passedAtMs }: RunFailure,
): boolean {
  if (writtenAtMs - failedAtMs > FAILED_ROLLOUT_MS) return false;
  const release = deployment?.release;
  if (release === undefined) return true;
  const isGone = release.isTakenBack && !deployment!.runs.some(({ isLastRelease }) => isLastRelease);
  if (isGone && passedAtMs !== undefined) return false;
  return release.version === version ? !release.isTakenBack : release.ageMs > writtenAtMs - atMs;
}

/**
 * True if the run accounts for the check's failure. If the agent doesn't report which services the event deploys, looks
 * for the check's reason in the run's failure message.
 */
function explains(report: AgentReport, { name, failure, details }: BrokenRun, check: ServiceCheck): boolean {
  const installation = installationOn(report, name);
  if (installation === undefined) return check.reason !== "" && failure.includes(check.reason);
  return deploys(installation, check) && !(details?.hasNotBegun && details.isRollout);
}

function deploys({ services }: Installation, { tags }: ServiceCheck): boolean {
  return services.some((service) => Object.hasOwn(tags, service));
}

/**
 * Of the events that deploy these services, returns the one with the newest release. Ignores events without a version,
 * which only restart the service.
 */
export function deployerOf(
  facts: ReportIndex,
  report: AgentReport,
  services: readonly string[],
): SurveyedDeployment | undefined {
  const ageMsOf = ({ release }: SurveyedDeployment) => release?.ageMs ?? Number.MAX_VALUE;
  const hasVersion = (deployment: SurveyedDeployment) => {
    const runs = runsOn(deployment, report.name);
    return Boolean(runs?.version || runs?.files);
  };
  return (report.installations ?? []).filter((each) =>
    each.services.some((service) => services.includes(service))
  )
    .flatMap(({ name }) => deploymentNamed(facts, name) ?? []).filter(hasVersion)
    .sort((a, b) => ageMsOf(a) - ageMsOf(b))[0];
}
