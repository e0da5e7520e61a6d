/** Determines how widespread a failure is, by comparing the failing host with other hosts that run the same service. */
import type { ReportIndex } from "../report_index.ts";
import { isFlapping } from "../../report/service_checks.ts";
import { faultAgeMs, hasFailedSinceRun, type HostFault, precedesRun } from "./host_faults.ts";
import { runsOn, type SurveyedRuns } from "./surveyed.ts";
import { checksOn, hasJustRecovered, servicesOf, unprovenHosts } from "./timing.ts";

/** A release that is failing everywhere is blamed if the failure began within this time of the release. */
export const FRESH_RELEASE_MS = 3_600_000;
/** The reports and the survey are collected a few seconds apart. */
export const SURVEY_MS = 10_000;

interface Hosts {
  readonly serving: readonly string[];
  readonly failing: readonly string[];
}

export interface Spread {
  /** The hosts that run the same version as the failing host, and the hosts that run other versions. */
  readonly same: Hosts;
  readonly other: Hosts;
  /** Hosts that are passing with the same version, but not yet for long enough to prove it. Not in `same.serving`. */
  readonly unproven: readonly string[];
}

/** Hosts that are deploying, are drained or don't have the service count as neither serving nor failing. */
export function spreadOf(
  facts: ReportIndex,
  fault: HostFault,
): Spread {
  const { report, deployment } = fault;
  const services = servicesOf(fault);
  const statesOn = (member: string) =>
    (facts.member(member)?.copies ?? []).filter(({ service, isAtWork }) =>
      services.includes(service) && !isAtWork
    )
      .map(({ state }) => state);
  const own = runsOn(deployment, report.name);
  const isSame = ({ version, files }: SurveyedRuns) => version === own?.version && files === own.files;
  const groups = own === undefined ? [] : deployment!.runs;
  const peers = new Set(groups.filter(isSame).flatMap(({ members }) => members));
  const hasJustFailed = (member: string) =>
    peers.has(member) && hasJustRecovered(facts.reportOf(member), fault);
  // A service in a crash loop passes most of the time. If the run failed on this host, a single crash on a peer is
  // enough to count the peer as failing.
  const flapsOn = (member: string) =>
    checksOn(facts.reportOf(member), fault).some(isFlapping) ||
    fault.run !== undefined && hasJustFailed(member);
  const hostsOf = (groups: readonly SurveyedRuns[]): Hosts => {
    const hosts = groups.flatMap(({ members, state }) =>
      members.map((member) => {
        const states = statesOn(member);
        const fails = state === "failed" || states.includes("failing") || flapsOn(member);
        const passes = services.length === 0 || states.includes("passing");
        return { member, fails, serves: !fails && passes && state === "ok" };
      })
    );
    return {
      serving: hosts.filter(({ serves }) => serves).map(({ member }) => member).sort(),
      failing: hosts.filter(({ fails }) => fails).map(({ member }) => member).sort(),
    };
  };
  const { serving, failing } = hostsOf(groups.filter(isSame));
  const tooNew = unprovenHosts(facts, fault, serving, failing);
  const unproven = serving.filter((member) => tooNew.includes(member) || hasJustFailed(member));
  return {
    same: { serving: serving.filter((member) => !unproven.includes(member)), failing },
    other: hostsOf(groups.filter((group) => !isSame(group))),
    unproven,
  };
}

/**
 * True if the latest release is not serving on any host that has it, and either another version is serving or the
 * release failed everywhere soon after its rollout.
 */
export function isReleaseAtFault(fault: HostFault, { same, other }: Spread): boolean {
  const { report, deployment, installation, run } = fault;
  const release = deployment?.release;
  if (release === undefined || !runsOn(deployment, report.name)?.isLastRelease) return false;
  if (!(release.version || release.files) || same.serving.length > 0 || precedesRun(fault)) return false;
  const delayMs = release.ageMs - faultAgeMs(fault);
  // A failure that predates the release has some other cause, unless the previous version was bad or there was none.
  const isOlder = delayMs < -SURVEY_MS && !(run !== undefined && hasFailedSinceRun(run, fault.checks));
  if (isOlder && installation?.hasWayBack && !run?.details?.followsFailure) return false;
  return other.serving.length > 0 || other.failing.length === 0 && delayMs <= FRESH_RELEASE_MS;
}
