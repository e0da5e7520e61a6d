/**
 * Recommends a fix for a failure, based on the available evidence. The advice may also suggest a second fix, such as
 * rolling back if the first fix does not help.
 */
import { advise } from "../advice.ts";
import { rollbackCommand } from "../../report/deployments.ts";
import { sentText } from "../../report/secret_rows.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText, listNames } from "../../base/human_text.ts";
import { type HostFault, installationOn, isDiskFull, lacksRoom, precedesRun } from "./host_faults.ts";
import { suspectChange } from "./last_change.ts";
import { processAdvice, processOf } from "./process_remedy.ts";
import { nodeFlag, repairCommand, retainedCommand } from "./repair_command.ts";
import { keyAdvice, lacksSecretsKey, suspectSecret, UNDO_SECRET } from "./secret_remedy.ts";
import { isReleaseAtFault, type Spread, spreadOf } from "./spread.ts";
import { runsOn } from "./surveyed.ts";
import { hasRecoveredWithOthers, haveFailedTogether, servicesOf } from "./timing.ts";

export const REPAIR_ADVICE =
  "Fix the service or the check. The tags are restored automatically once the check passes.";

export const SHARED_ADVICE = "Look for a failed dependency that all copies share, such as a database.";

const FLAP_ADVICE =
  "Run `serf history` to see why it failed. Fix the service, or raise the check's `timeout` or `threshold` and reload.";

const MINUTE_MS = 60_000;
/** If the checks pass more than this long after a run began, assume that the service was fixed, not slow to start. */
const SLOW_START_MS_MAX = 15 * MINUTE_MS;

export interface Remedy {
  /** `shared` means a dependency of all copies. `unknown` means that the evidence is inconclusive. */
  readonly culprit: "release" | "secret" | "shared" | "host" | "unknown";
  /** Why this remedy was chosen, in complete sentences. */
  readonly reasons: readonly string[];
  readonly advice: string;
  /** For a release, a secret or a shared cause: all failing hosts, including any that were not queried. */
  readonly members?: readonly string[];
}

type Rule = (fault: HostFault, spread: Spread, facts: ReportIndex) => Remedy | undefined;

/** Rules with direct evidence of a cause come before rules that infer it by comparing hosts. */
const RULES: readonly Rule[] = [
  stoppedProcess,
  fullDisk,
  unlistedSecret,
  notBegun,
  endedOutage,
  slowStart,
  takesNoFiles,
  killedProcess,
  nothingDeployed,
  changedHost,
  brokenBefore,
  badSecret,
  sharedCause,
  toldProcess,
  firstToFail,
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

function stoppedProcess(fault: HostFault, _spread: Spread, facts: ReportIndex): Remedy | undefined {
  const state = processOf(fault.checks)?.state;
  if (state !== "stopped" && state !== "disabled") return undefined;
  return { culprit: "host", reasons: [], advice: processAdvice(facts, fault)! };
}

function fullDisk(fault: HostFault): Remedy | undefined {
  const { report, run } = fault;
  if (!(run === undefined ? isDiskFull(report) : lacksRoom(report))) return undefined;
  return {
    culprit: "host",
    reasons: [`${report.name} has only ${Math.floor(report.freeBytes! / 1e6)} MB free on its disk.`],
    advice: roomAdvice(fault),
  };
}

/** Repeating the rollout would send its secrets again, which were meant for other hosts. */
function unlistedSecret({ report, run, deployment }: HostFault): Remedy | undefined {
  if (run === undefined || !lacksSecretsKey(run)) return undefined;
  const refused = deployment?.runs.find(({ version }) => version === run.details!.version);
  const command = refused?.command([nodeFlag(report.name)]);
  const next = command === undefined
    ? "Then roll out that version to this host with `-node`, without sending a secret."
    : advise`Then run \`${command}\`.`;
  return { culprit: "host", reasons: [], advice: `${keyAdvice(run.name, [report.name])} ${next}` };
}

function notBegun(fault: HostFault): Remedy | undefined {
  if (!fault.run?.details?.hasNotBegun) return undefined;
  return {
    culprit: "host",
    reasons: ["No handler was started, so the host's version is unchanged."],
    advice: `Fix this error. ${thenText(fault)}`,
  };
}

/**
 * Attributes checks that passed late to an outage rather than a slow start, if this version started in time before or
 * other hosts recovered at the same moment.
 */
function endedOutage(fault: HostFault, _spread: Spread, facts: ReportIndex): Remedy | undefined {
  const { report, run, deployment } = fault;
  if (run?.details?.passedAtMs === undefined) return undefined;
  const { passedAtMs, hasSucceededBefore, isRollout } = run.details;
  if (!hasSucceededBefore && !hasRecoveredWithOthers(facts, fault, passedAtMs)) return undefined;
  const isRollback = isRollout && deployment?.release?.isTakenBack &&
    !runsOn(deployment, report.name)?.isLastRelease;
  const reasons = [
    hasSucceededBefore
      ? "This version has passed its checks in time before."
      : "Hosts that were not part of this run recovered at the same time.",
  ];
  return isRollback
    ? {
      culprit: "shared",
      reasons,
      advice: advise`Nothing is failing now. Finish the rollback: \`${rollbackCommand(run.name)}\`.`,
    }
    : { culprit: "host", reasons, advice: `Nothing is failing now. ${thenText(fault)}` };
}

function slowStart(fault: HostFault): Remedy | undefined {
  const details = fault.run?.details;
  if (details?.passedAtMs === undefined) return undefined;
  const neededMs = details.passedAtMs - details.atMs;
  if (neededMs < 0 || neededMs > SLOW_START_MS_MAX) {
    return { culprit: "host", reasons: [], advice: `Nothing is failing now. ${thenText(fault)}` };
  }
  const flag = `-check-timeout=${Math.max(1, Math.ceil(2 * neededMs / MINUTE_MS))}m`;
  const command = repairCommand(fault)?.replace("serf rollout", `serf rollout ${flag}`);
  return {
    culprit: "host",
    reasons: [`The checks started passing ${durationText(neededMs)} after the run began.`],
    advice: advise`Repeat the rollout with more time for the checks: \`${command ?? flag}\`.`,
  };
}

/** Compares only hosts with the same services, because a handler for other services may not need files. */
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
    reasons: [`The handler on ${report.name} does not accept files, but this version includes files.`],
    advice:
      advise`Add \`"files": true\` to the handler for user:${name} on ${report.name}, and run \`serf reload\` there. ` +
      thenText(fault),
  };
}

function killedProcess(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  const state = processOf(fault.checks)?.state;
  if (state !== "killed" && state !== "out-of-memory") return undefined;
  const alternative = rollbackAlternative("If the new version needs too much memory", fault, spread, facts);
  return { culprit: "host", reasons: [], advice: processAdvice(facts, fault) + alternative };
}

/** Setting up a new host adds its checks or boots it, but neither is why its service is not running yet. */
function nothingDeployed(fault: HostFault, _spread: Spread, facts: ReportIndex): Remedy | undefined {
  const { report, run, checks, installation } = fault;
  if (run !== undefined || installation !== undefined || !checks.every((check) => check.hasNotPassed)) {
    return undefined;
  }
  const services = servicesOf(fault);
  const deployer = facts.reports.flatMap(({ installations = [] }) => installations)
    .find((each) => each.services.some((service) => services.includes(service)))?.name;
  const name = report.undeployedServices?.find(({ service }) => services.includes(service))?.name ?? deployer;
  if (name === undefined || report.deployed?.some((each) => each.name === name)) return undefined;
  const advice = report.pendingCatchUps?.includes(name)
    ? advise`Wait for ${report.name} to catch up.`
    : advise`Roll out \`${name}\` to it with \`${nodeFlag(report.name)}\`, or start the service there.`;
  return { culprit: "host", reasons: [`\`${name}\` has not been deployed on ${report.name} yet.`], advice };
}

/** Editing the checks cannot make a process exit, and a running process evidently did start at boot. */
function changedHost(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  const change = suspectChange(fault);
  const state = processOf(fault.checks)?.state;
  if (change === undefined) return undefined;
  if (state === "exited" || state === "running" && change.kind === "boot") return undefined;
  const advice = change.kind === "reload"
    ? "The check has been failing since the reload. If the service is new, deploy or start it. Otherwise, fix or undo the change to the check, and run `serf reload` again."
    : "The service has been down since the host booted. Start it and enable it at boot, for example with `systemctl enable --now`.";
  const alternative = rollbackAlternative("If that does not help", fault, spread, facts);
  return { culprit: "host", reasons: [change.text], advice: advice + alternative };
}

function brokenBefore(fault: HostFault, { same, other }: Spread): Remedy | undefined {
  if (!precedesRun(fault) || same.serving.length + other.serving.length === 0) return undefined;
  return {
    culprit: "host",
    reasons: [
      `The service was already failing on ${fault.report.name} before this run began.`,
    ],
    // The run replaced the application's process, so the earlier problem may be gone and this may be a new one.
    advice: hostAdvice(fault) + (processOf(fault.checks) === undefined ? "" : logAlternative(fault)),
  };
}

function badSecret(fault: HostFault, spread: Spread): Remedy | undefined {
  const secret = suspectSecret(fault, spread);
  if (secret === undefined) return undefined;
  const { file, members, sent } = secret;
  return {
    culprit: "secret",
    reasons: [`${file} was ${sentText(sent!)}, and no host is serving with it.`],
    advice: advise`${UNDO_SECRET} ${file}: \`${rollbackCommand(fault.deployment!.name)}\`. ` +
      "If the secret is right, fix the host or its dependencies, and repeat that rollout.",
    members: [...spread.same.failing, ...spread.other.failing].filter((member) => members.includes(member)),
  };
}

function logAlternative({ run }: HostFault): string {
  return advise` If its log points to a bug in the new version, roll back: \`${
    rollbackCommand(run!.name)
  }\`.`;
}

function sharedCause(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  const { same, other, unproven } = spread;
  if (same.serving.length + other.serving.length + unproven.length > 0) return undefined;
  if (!isReleaseAtFault(fault, spread) || !haveFailedTogether(facts, fault, same.failing)) return undefined;
  return {
    culprit: "shared",
    reasons: [
      "This version was healthy on all hosts. They installed it at different times, but all failed at once.",
    ],
    advice: SHARED_ADVICE + rollbackAlternative("If you find none", fault, spread, facts),
    members: same.failing,
  };
}

/** If the release passed initially and no other version is healthy, the release is only one of the possible causes. */
function toldProcess(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  const advice = processAdvice(facts, fault);
  const isWorseThanOthers = spread.other.serving.length > 0 && isReleaseAtFault(fault, spread);
  if (advice === undefined || fault.run !== undefined || isWorseThanOthers) return undefined;
  const alternative = rollbackAlternative("If the new version is the cause", fault, spread, facts);
  return { culprit: "host", reasons: worksElsewhereTexts(fault, spread), advice: advice + alternative };
}

/** A single failure doesn't justify rolling back the whole fleet while other hosts are passing with that version. */
function firstToFail(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  const { same, unproven } = spread;
  if (same.failing.length > 1 || same.serving.length > 0 || unproven.length === 0) return undefined;
  return {
    culprit: "host",
    reasons: [unprovenText(fault, unproven)],
    advice: hostAdvice(fault) + rollbackAlternative("If another host fails too", fault, spread, facts),
  };
}

function badRelease(fault: HostFault, spread: Spread, facts: ReportIndex): Remedy | undefined {
  if (!isReleaseAtFault(fault, spread)) return undefined;
  const { same, other, unproven } = spread;
  const comparison = other.serving.length === 0
    ? ""
    : `, while another version is healthy on ${listNames(other.serving)}`;
  const advice = hasRollbackTarget(fault, spread, facts)
    ? advise`Roll back the new version: \`${rollbackCommand(fault.deployment!.name)}\`.`
    : "There is no earlier version to roll back to. Roll out a fixed version.";
  return {
    culprit: "release",
    reasons: [
      unproven.length > 0
        ? unprovenText(fault, unproven)
        : `It is not working on any host that has it${comparison}.`,
    ],
    // A failure on a single host is weak evidence against the release.
    advice: same.failing.length > 1
      ? advice + sharedAlternative(spread)
      : `${advice} ${hostAlternative(fault)}`,
    members: same.failing,
  };
}

function badHost(fault: HostFault, spread: Spread): Remedy | undefined {
  const reasons = worksElsewhereTexts(fault, spread);
  return reasons.length === 0 ? undefined : { culprit: "host", reasons, advice: hostAdvice(fault) };
}

/** The host is not necessarily at fault: a bad job or request breaks only the copy that receives it. */
function worksElsewhereTexts(fault: HostFault, { same: { serving } }: Spread): string[] {
  if (serving.length === 0) return [];
  return [`${versionText(fault)} works on ${listNames(serving)}.`];
}

/** Without a release record, either the version or the host may have caused a failed run. */
function generalAdvice(fault: HostFault): string {
  const { run, deployment } = fault;
  if (run === undefined || deployment?.release !== undefined || !run.retained) return hostAdvice(fault);
  return advise`If the version is at fault, roll back: \`${rollbackCommand(run.name)}\`. ` +
    hostAlternative(fault);
}

function hostAdvice(fault: HostFault): string {
  const { report, run, checks } = fault;
  if (lacksRoom(report)) return roomAdvice(fault);
  if (run !== undefined) return advise`Fix the problem on ${report.name}. ` + thenText(fault);
  if (checks[0]!.falls) return FLAP_ADVICE;
  const command = repairCommand(fault);
  if (command === undefined) return REPAIR_ADVICE;
  return advise`Fix the service on ${report.name}, or redeploy it there: \`${command}\`.`;
}

function roomAdvice(fault: HostFault): string {
  const next = fault.run === undefined
    ? "If the service still does not recover, restart it."
    : thenText(fault);
  return advise`Free up disk space on ${fault.report.name}. ` + next;
}

function rollbackAlternative(
  condition: string,
  fault: HostFault,
  spread: Spread,
  facts: ReportIndex,
): string {
  if (!isReleaseAtFault(fault, spread) || !hasRollbackTarget(fault, spread, facts)) return "";
  return ` ${condition}, ` + advise`roll back: \`${rollbackCommand(fault.deployment!.name)}\`.`;
}

/** Any passing copy proves that the shared dependencies work. */
function sharedAlternative({ other, unproven }: Spread): string {
  return other.serving.length + unproven.length > 0
    ? ""
    : " If a shared dependency such as a database is down, fix that instead.";
}

function versionText({ report, deployment }: HostFault): string {
  const version = runsOn(deployment, report.name)?.version;
  return version ? `\`${deployment!.name} ${version}\`` : `The version on ${report.name}`;
}

function unprovenText(fault: HostFault, unproven: readonly string[]): string {
  return `${versionText(fault)} is passing on ${
    listNames(unproven)
  }, but it is too early to tell whether it is stable.`;
}

function hostAlternative(fault: HostFault): string {
  const command = retainedCommand(fault);
  return "If the host is at fault, fix it" +
    (command === undefined ? " instead." : advise` and redeploy the retained version: \`${command}\`.`);
}

/** If a rollout never started, its files may be gone from every host, so no command is safe to suggest. */
function thenText(fault: HostFault): string {
  const { hasNotBegun, isRollout } = fault.run?.details ?? {};
  const command = hasNotBegun ? isRollout ? undefined : retainedCommand(fault) : repairCommand(fault);
  return command === undefined ? "Then repeat the rollout." : advise`Then run \`${command}\`.`;
}

/** One host with an earlier version is enough. Hosts that have none roll back to the same version as the others. */
function hasRollbackTarget({ deployment }: HostFault, { other }: Spread, { reports }: ReportIndex): boolean {
  return other.serving.length > 0 ||
    reports.some((report) => installationOn(report, deployment!.name)?.hasWayBack);
}
