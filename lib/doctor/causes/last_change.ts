/** Finds out what changed shortly before a service failed, such as a new release, a config reload or a reboot. */
import { ageText } from "../../base/human_text.ts";
import { faultAgeMs, hasNeverPassed, type HostFault } from "./host_faults.ts";
import { runsOn, type SurveyedDeployment } from "./surveyed.ts";

/** A check that fails within this time after a reload or a boot is attributed to it. */
const EFFECT_MS = 300_000;
/** Two times in a report can differ by this much for the same moment. */
const SAME_TIME_MS = 1_000;

/**
 * The reload or boot right before a check has begun to fail, if the check has not passed since, and the host has got no
 * release since.
 */
export function suspectChange(fault: HostFault): { kind: "reload" | "boot"; text: string } | undefined {
  const { report: { name, writtenAtMs, lastReload, bootedAtMs }, checks, run, deployment } = fault;
  // Agents before version 1.7.0 tell only whether a check has passed since their start.
  if (run !== undefined || !checks.every((check) => check.hasNotPassed ?? hasNeverPassed(check))) {
    return undefined;
  }
  const faultMs = faultAgeMs(fault);
  const releaseMs = runsOn(deployment, name)?.isLastRelease ? deployment!.release!.ageMs : Infinity;
  const changeAt = (kind: "reload" | "boot", what: string, atMs = -Infinity) => {
    const ageMs = writtenAtMs - atMs;
    const isSuspect = ageMs >= faultMs - SAME_TIME_MS && ageMs <= faultMs + EFFECT_MS && ageMs < releaseMs;
    return isSuspect ? { kind, text: `${name} was ${what} ${ageText(ageMs)}.` } : undefined;
  };
  const reload = lastReload?.keys.includes("checks") ? lastReload : undefined;
  return changeAt("reload", "reloaded with changes to `checks`", reload?.atMs) ??
    changeAt("boot", "booted", bootedAtMs);
}

export function releaseTexts(deployment: SurveyedDeployment | undefined): string[] {
  if (deployment?.release === undefined) return [];
  const { version, by, from, ageMs, isTakenBack } = deployment.release;
  const subject = `\`${`${deployment.name} ${version}`.trim()}\``;
  const author = (by && ` by ${by}`) + (from && ` from ${from}`);
  return [`${subject} was released ${ageText(ageMs)}${author}${isTakenBack ? ", and was rolled back" : ""}.`];
}
