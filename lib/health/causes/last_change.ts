/** Tells what changed last before a fault: the release of its service, and a reload or a boot of its host. */
import { ageText, listNames } from "../text.ts";
import { faultAgeMs, hasNeverPassed, type HostFault } from "./host_faults.ts";
import { runsOn, type SurveyedDeployment } from "./surveyed.ts";

/** A check that fails within this time after a reload or a boot is put down to it. */
const EFFECT_MS = 300_000;
/** Without a release, a reload or a boot is named if it came at most this long before the fault. */
const RECENT_MS = 3_600_000;
/** Two times in a report can differ by this much for the same moment. */
const SAME_TIME_MS = 1_000;

export interface HostChange {
  readonly kind: "reload" | "boot";
  readonly ageMs: number;
  /** Such as `booted`. */
  readonly what: string;
  /** True if the check has failed right after it, and it can have been the reason. */
  readonly isSuspect: boolean;
}

/** The last reload or boot before the fault, unless the host has got a release since. */
export function hostChangeBefore(fault: HostFault): HostChange | undefined {
  const { report: { name, writtenAtMs, lastReload, bootedAtMs }, checks, run, deployment } = fault;
  const faultMs = faultAgeMs(fault);
  const change = (kind: HostChange["kind"], atMs: number, what: string, canBreak: boolean): HostChange => {
    const ageMs = writtenAtMs - atMs;
    return { kind, ageMs, what, isSuspect: canBreak && run === undefined && ageMs - faultMs <= EFFECT_MS };
  };
  const changes = [
    ...bootedAtMs === undefined ? [] : [change("boot", bootedAtMs, "booted", checks.every(hasNeverPassed))],
    ...lastReload === undefined ? [] : [
      change("reload", lastReload.atMs, reloadText(lastReload.keys), lastReload.keys.includes("checks")),
    ],
  ];
  const releaseMs = runsOn(deployment, name)?.isLastRelease
    ? deployment!.release!.ageMs
    : faultMs + RECENT_MS;
  return changes.filter(({ ageMs }) => ageMs >= faultMs - SAME_TIME_MS && ageMs < releaseMs)
    .sort((a, b) => a.ageMs - b.ageMs)[0];
}

/** At most two sentences for the evidence of a finding about these faults, the newer change first. */
export function changeTexts(faults: readonly HostFault[]): string[] {
  return [...hostChangeTexts(faults), ...releaseTexts(faults[0]?.deployment)];
}

function hostChangeTexts(faults: readonly HostFault[]): string[] {
  const changes = faults.flatMap((fault) => {
    const change = hostChangeBefore(fault);
    return change === undefined ? [] : { ...change, member: fault.report.name };
  }).sort((a, b) => a.ageMs - b.ageMs);
  const [last] = changes;
  if (last === undefined) return [];
  const members = [...new Set(changes.filter(({ what }) => what === last.what).map(({ member }) => member))]
    .sort();
  return [
    `${listNames(members)} ${members.length === 1 ? "was" : "were"} ${last.what} ${ageText(last.ageMs)}.`,
  ];
}

export function releaseTexts(deployment: SurveyedDeployment | undefined): string[] {
  if (deployment?.release === undefined) return [];
  const { version, by, from, ageMs, isTakenBack } = deployment.release;
  const subject = `\`${`${deployment.name} ${version}`.trim()}\``;
  const author = (by && ` by ${by}`) + (from && ` from ${from}`);
  return [`${subject} was released ${ageText(ageMs)}${author}${isTakenBack ? ", and was taken back" : ""}.`];
}

function reloadText(keys: readonly string[]): string {
  return keys.length === 0
    ? "reloaded"
    : `reloaded with a change of ${listNames(keys.map((key) => `\`${key}\``))}`;
}
