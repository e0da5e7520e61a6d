/** Chooses one remedy for a fault from the evidence. At most one alternative follows it. */
import { advise } from "../advice.ts";
import { rollbackCommand } from "../deployments.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText, listNames } from "../text.ts";
import { type HostFault, installationOn, lacksRoom } from "./host_faults.ts";
import { hostChangeBefore } from "./last_change.ts";
import { repairCommand, retainedCommand } from "./repair_command.ts";
import { isReleaseAtFault, type Spread, spreadOf } from "./spread.ts";
import { runsOn } from "./surveyed.ts";

export const REPAIR_ADVICE =
  "Repair the service, or correct the check. Its tags return by themselves when it passes.";

const MINUTE_MS = 60_000;
/** Checks that pass later than this after the start of a run were repaired, and not slow. */
const SLOW_START_MS_MAX = 15 * MINUTE_MS;

export interface Remedy {
  /** `unknown` if the evidence points neither to the release nor to the host. */
  readonly culprit: "release" | "host" | "unknown";
  /** Why it was chosen, in whole sentences. */
  readonly reasons: readonly string[];
  readonly advice: string;
  /** For a release: all hosts on which it fails, also those that were not asked. */
  readonly members?: readonly string[];
}

type Rule = (fault: HostFault, spread: Spread, facts: ReportIndex) => Remedy | undefined;

/** The rules that know a cause come before those that infer it from the other hosts. */
const RULES: readonly Rule[] = [
  fullDisk,
  notBegun,
  slowStart,
  takesNoFiles,
  changedHost,
  badRelease,
  badHost,
];

export function remedyFor(facts: ReportIndex, fault: HostFault): Remedy {
  const spread = spreadOf(facts, fault);
  for (const rule of RULES) {
    const remedy = rule(fault, spread, facts);
    if (remedy !== undefined) return remedy;
  }
  return { culprit: "unknown", reasons: [], advice: generalAdvice(fault) };
}

function fullDisk(fault: HostFault): Remedy | undefined {
  const { report, run } = fault;
  if (run === undefined || !lacksRoom(report)) return undefined;
  return {
    culprit: "host",
    reasons: [`${report.name} has only ${Math.floor(report.freeBytes! / 1e6)} MB free on its disk.`],
    advice: advise`Free space on ${report.name}. ` + thenText(fault),
  };
}

function notBegun(fault: HostFault): Remedy | undefined {
  if (!fault.run?.details?.hasNotBegun) return undefined;
  return {
    culprit: "host",
    reasons: ["No handler has started, so the host has kept its version."],
    advice: `Remove the cause of this error. ${thenText(fault)}`,
  };
}

function slowStart(fault: HostFault): Remedy | undefined {
  const details = fault.run?.details;
  if (details?.passedAtMs === undefined) return undefined;
  const neededMs = details.passedAtMs - details.atMs;
  if (neededMs < 0 || neededMs > SLOW_START_MS_MAX) {
    return { culprit: "host", reasons: [], advice: `Nothing fails any more. ${thenText(fault)}` };
  }
  const flag = `-check-timeout=${Math.max(1, Math.ceil(2 * neededMs / MINUTE_MS))}m`;
  const command = repairCommand(fault)?.replace("serf rollout", `serf rollout ${flag}`);
  return {
    culprit: "host",
    reasons: [`They began to pass ${durationText(neededMs)} after the start of the run.`],
    advice: advise`Repeat the roll-out with more time for the checks: \`${command ?? flag}\`.`,
  };
}

/** A host with other services can have a handler that needs no files. */
function takesNoFiles(fault: HostFault, { same }: Spread, facts: ReportIndex): Remedy | undefined {
  const { report, deployment, installation } = fault;
  if (installation?.takesFiles !== false || !runsOn(deployment, report.name)?.files) return undefined;
  const { name, services } = installation;
  const peers = same.serving.flatMap((member) => facts.reportOf(member) ?? [])
    .flatMap((peer) => installationOn(peer, name) ?? [])
    .filter((peer) => peer.services.join() === services.join());
  if (peers.length === 0 || !peers.every(({ takesFiles }) => takesFiles)) return undefined;
  return {
    culprit: "host",
    reasons: [`The handler on ${report.name} takes no files, but the version has some.`],
    advice:
      advise`Add \`"files": true\` to the handler of user:${name} on ${report.name}, and run \`serf reload\` there. ` +
      thenText(fault),
  };
}

function changedHost(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  const change = hostChangeBefore(fault);
  if (!change?.isSuspect) return undefined;
  const advice = change.kind === "reload"
    ? "The check has failed since the reload. Correct or undo that edit, and run `serf reload` again."
    : "The service has not passed since the boot. Start it, and let it start at each boot, as with `systemctl enable --now`.";
  const alternative = isReleaseAtFault(fault, spread) && hasWayBack(fault, spread, facts)
    ? advise` If that does not help, take the release back: \`${rollbackCommand(fault.deployment!.name)}\`.`
    : "";
  return { culprit: "host", reasons: [], advice: advice + alternative };
}

function badRelease(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  if (!isReleaseAtFault(fault, spread)) return undefined;
  const { same, other } = spread;
  const comparison = other.serving.length === 0
    ? ""
    : `, while another version serves on ${listNames(other.serving)}`;
  const advice = hasWayBack(fault, spread, facts)
    ? advise`Take the release back: \`${rollbackCommand(fault.deployment!.name)}\`.`
    : "There is no earlier version to go back to. Roll out a corrected one.";
  return {
    culprit: "release",
    reasons: [`It works on no host that has it${comparison}.`],
    // A single host proves little.
    advice: same.failing.length > 1 ? advice : `${advice} ${hostAlternative(fault)}`,
    members: same.failing,
  };
}

function badHost(fault: HostFault, { same }: Spread): Remedy | undefined {
  if (same.serving.length === 0) return undefined;
  return {
    culprit: "host",
    reasons: [`The same version works on ${listNames(same.serving)}, so the fault is on this host.`],
    advice: hostAdvice(fault),
  };
}

/** Without a record of the releases, a failed run can be the fault of either. */
function generalAdvice(fault: HostFault): string {
  const { run, deployment } = fault;
  if (run === undefined || deployment?.release !== undefined || !run.retained) return hostAdvice(fault);
  return advise`If the version is at fault, take it back: \`${rollbackCommand(run.name)}\`. ` +
    hostAlternative(fault);
}

function hostAdvice(fault: HostFault): string {
  const { report, run } = fault;
  if (run !== undefined) return advise`Repair ${report.name}. ` + thenText(fault);
  const command = repairCommand(fault);
  if (command === undefined) return REPAIR_ADVICE;
  return advise`Repair the service on ${report.name}, or deploy it there again: \`${command}\`.`;
}

function hostAlternative(fault: HostFault): string {
  const command = retainedCommand(fault);
  return "If the host is at fault, repair it" +
    (command === undefined ? " instead." : advise`, and give it the retained version: \`${command}\`.`);
}

/** After a roll-out that has not begun, no host need have its files any more, so no command is safe to name. */
function thenText(fault: HostFault): string {
  const { hasNotBegun, isRollout } = fault.run?.details ?? {};
  const command = hasNotBegun ? isRollout ? undefined : retainedCommand(fault) : repairCommand(fault);
  return command === undefined ? "Then repeat the roll-out." : advise`Then run \`${command}\`.`;
}

/** A host without an earlier version follows the others. */
function hasWayBack({ deployment }: HostFault, { other }: Spread, { reports }: ReportIndex): boolean {
  return other.serving.length > 0 ||
    reports.some((report) => installationOn(report, deployment!.name)?.hasWayBack);
}
