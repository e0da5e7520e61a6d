/**
 * Uses the timing of failures to identify their likely cause:
 * - If the hosts failed one by one as they were updated, the new version is probably bad.
 * - If all hosts failed at the same moment, a shared dependency is probably broken.
 *
 * Host clocks can differ, so this code compares elapsed times rather than timestamps.
 */
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { hasJustPassed, type ServiceCheck } from "../../report/service_checks.ts";
import { type HostFault, installationOn } from "./host_faults.ts";

/** Checks on two hosts may detect the same change up to this far apart. */
const CHECK_LAG_MS = 5_000;
/** Failures count as simultaneous if the installations were spread over at least this many times as long a period. */
const SIMULTANEITY_RATIO = 3;
/** A version that has served for this long always counts as proven. */
const PROOF_MS_MAX = 3_600_000;

interface Ages {
  readonly installedMs: number;
  readonly failedMs: number;
}

export function servicesOf({ run, checks, installation }: HostFault): readonly string[] {
  return run === undefined ? Object.keys(checks[0]!.tags) : installation?.services ?? [];
}

export function checksOn(report: AgentReport | undefined, fault: HostFault): ServiceCheck[] {
  const services = servicesOf(fault);
  return (report?.serviceChecks ?? []).filter(({ tags }) =>
    services.some((name) => Object.hasOwn(tags, name))
  );
}

/** The `passing` hosts that have not yet run the version for longer than it lasted on the `failing` hosts. */
export function unprovenHosts(
  facts: ReportIndex,
  fault: HostFault,
  passing: readonly string[],
  failing: readonly string[],
): string[] {
  const lifetimes = failing.flatMap((member) => agesOn(facts.reportOf(member), fault) ?? [])
    .map(({ installedMs, failedMs }) => installedMs - failedMs);
  const proofMs = Math.min(Math.max(...lifetimes) + CHECK_LAG_MS, PROOF_MS_MAX);
  return passing.filter((member) => (installedMsOn(facts.reportOf(member), fault) ?? Infinity) <= proofMs);
}

/** True if a check on this host failed after the version was installed, and recovered only recently. */
export function hasJustRecovered(report: AgentReport | undefined, fault: HostFault): boolean {
  const installedMs = installedMsOn(report, fault);
  if (report === undefined || installedMs === undefined) return false;
  const observedMs = Math.min(installedMs, report.writtenAtMs - report.startedAtMs) - CHECK_LAG_MS;
  return checksOn(report, fault).some((check) =>
    hasJustPassed(check, report.writtenAtMs) && report.writtenAtMs - check.sinceMs < observedMs
  );
}

/** True if these hosts installed the version successfully at different times, and then all failed at once. */
export function haveFailedTogether(
  facts: ReportIndex,
  fault: HostFault,
  failing: readonly string[],
): boolean {
  const reports = failing.flatMap((member) => facts.reportOf(member) ?? []);
  const ages = reports.flatMap((report) => agesOn(report, fault) ?? []);
  // Flapping copies can fail at the same time by chance.
  const flaps = reports.some((report) => checksOn(report, fault).some(({ falls }) => falls));
  if (flaps || ages.length < Math.max(2, reports.length)) return false;
  const installationsMs = rangeOf(ages.map(({ installedMs }) => installedMs));
  const failuresMs = rangeOf(ages.map(({ failedMs }) => failedMs));
  return installationsMs > CHECK_LAG_MS &&
    failuresMs <= Math.min(installationsMs / SIMULTANEITY_RATIO, 2 * CHECK_LAG_MS);
}

/** True if a host that was not part of the failed run recovered at the same moment as this host. */
export function hasRecoveredWithOthers(
  { reports }: ReportIndex,
  fault: HostFault,
  passedAtMs: number,
): boolean {
  const { report: { writtenAtMs }, run } = fault;
  return reports.some((peer) => {
    const isOutside = (installedMsOn(peer, fault) ?? 0) > writtenAtMs - run!.atMs;
    return isOutside &&
      checksOn(peer, fault).some(({ status, sinceMs }) =>
        status === "passing" && sinceMs > peer.startedAtMs + CHECK_LAG_MS &&
        peer.writtenAtMs - sinceMs < writtenAtMs - run!.atMs &&
        Math.abs(peer.writtenAtMs - sinceMs - (writtenAtMs - passedAtMs)) <= CHECK_LAG_MS
      );
  });
}

function installedMsOn(report: AgentReport | undefined, { deployment }: HostFault): number | undefined {
  const atMs = report && installationOn(report, deployment?.name)?.succeededAtMs;
  return atMs === undefined ? undefined : report!.writtenAtMs - atMs;
}

/** Defined only if the version passed on this host and is now failing. */
function agesOn(report: AgentReport | undefined, fault: HostFault): Ages | undefined {
  const installedMs = installedMsOn(report, fault);
  const check = checksOn(report, fault).find(({ status }) => status === "failing");
  if (installedMs === undefined || check === undefined) return undefined;
  const failedMs = report!.writtenAtMs - check.sinceMs;
  return failedMs <= installedMs ? { installedMs, failedMs } : undefined;
}

function rangeOf(values: readonly number[]): number {
  return Math.max(...values) - Math.min(...values);
}
