/** The `serf doctor` rule that detects a rollout that was neither completed nor rolled back. */
import { advise } from "../../doctor/advice.ts";
import { rollbackCommand } from "../../report/deployments.ts";
import type { SecretGroup } from "../../report/secrets.ts";
import type { Finding } from "../../doctor/finding.ts";
import { durationText, listNames } from "../../base/human_text.ts";
import { rolloutCommand } from "../../deploy/model/advised_command.ts";
import type { Deployed, Deployment, RunGroup } from "../../deploy/model/inventory.ts";
import { identityOf, isCompatible } from "../../deploy/model/version_identity.ts";
import { type DefaultFiles, installsSameFiles } from "./default_files.ts";

/** How long to wait before warning about a version mismatch that could be a deliberate canary deployment. */
const CANARY_MS = 600_000;
const FINDINGS_MAX = 16;
const EVIDENCE_MAX = 8;

/**
 * Returns a finding for each deployment whose version differs between hosts. Skips rollouts in progress and recent
 * canaries.
 * @param findings the results of earlier rules. Used to skip mismatches that are already explained, for example by a
 *   failed handler or a bad release.
 * @param hasLeft true for a member that has left or is unknown.
 */
export function versionsDiffer(
  { deployments, rollouts, silent }: Pick<Deployed, "deployments" | "rollouts" | "silent">,
  findings: readonly Finding[],
  defaultFiles: DefaultFiles,
  hasLeft = (_member: string) => false,
): Finding[] {
  // Only its leader records how a rollout ended. One that has failed or lost its records was probably interrupted,
  // but a CI runner leaves after each canary.
  const hasLostLeader = ({ lastRelease: release, runs }: Deployment) =>
    release !== undefined && release.end === undefined &&
    (release.isSelection === false || !hasLeft(release.from)) &&
    !silent.includes(release.from) &&
    runs.some((run) => run.way === "rollout" && isCompatible(identityOf(run), identityOf(release)));
  const isRolledOut = (deployment: Deployment) =>
    rollouts.some(({ name, end, ageMs }) =>
      name === deployment.name &&
      (end === undefined || ageMs < CANARY_MS && mayBeCanary(deployment, hasLostLeader(deployment)))
    );
  const isUnfinished = (deployment: Deployment) =>
    rollouts.some(({ name, end }) => name === deployment.name && end?.exitCode === 1);
  const explained = new Set(findings.map(({ deployment }) => deployment));
  return deployments.filter(({ name }) => !explained.has(name)).flatMap((deployment) =>
    unfinishedRollback(deployment, rollouts) ??
      (isRolledOut(deployment)
        ? []
        : findingOf(deployment, defaultFiles, hasLostLeader(deployment), isUnfinished(deployment)))
  ).slice(0, FINDINGS_MAX);
}

/**
 * Reports a rollback that failed before reaching all hosts. Unlike a canary deployment, this is never intentional, so
 * it is reported immediately.
 */
function unfinishedRollback(
  { name, runs, lastRelease }: Deployment,
  rollouts: Deployed["rollouts"],
): Finding | undefined {
  if (!lastRelease?.isTakenBack) return undefined;
  const last = rollouts.find((each) => each.name === name);
  const end = last?.rollback === undefined ? last?.autoRollback?.end : last.end;
  const isRunning = last?.end === undefined;
  const members = runs.filter((group) => group.version !== undefined && !group.hasNotBegun)
    .filter((group) => isCompatible(identityOf(group), identityOf(lastRelease)))
    .flatMap((group) => group.members).sort();
  if (isRunning || end === undefined || end.exitCode === 0 || members.length === 0) return undefined;
  return {
    code: "versions-differ",
    severity: "warning",
    text: `The rollback of \`${name}\` has not reached ${listNames(members)}.`,
    evidence: [`'${lastRelease.version}' was rolled back, but is still running there.`],
    advice: end.isSignatureRejected
      ? "A host rejected the signature of the earlier version. Sign that version, and roll it out."
      : advise`Finish the rollback: \`${rollbackCommand(name)}\`.`,
    members,
  };
}

/**
 * True if a version mismatch could be intentional, as in a canary deployment. False if the last rollout was
 * interrupted, or was a cluster-wide rollout that has already ended.
 */
function mayBeCanary({ lastRelease, runs }: Deployment, hasLostLeader: boolean): boolean {
  if (lastRelease === undefined || lastRelease.isTakenBack) return true;
  // The mismatch may disappear once all hosts finish deploying.
  if (runs.some(({ state }) => state !== "ok" && state !== "failed")) return true;
  return lastRelease.end !== "cut" && !hasLostLeader &&
    (lastRelease.end === undefined || lastRelease.isSelection !== false);
}

/** Builds the finding for one deployment, ignoring hosts whose version is unknown. */
function findingOf(
  deployment: Deployment,
  defaultFiles: DefaultFiles,
  hasLostLeader: boolean,
  isUnfinished: boolean,
): Finding[] {
  const { name, runs, catchingUp, retained, lastRelease, secrets = [] } = deployment;
  // No rollout reaches a host that is waiting for a secret, and that has a finding of its own.
  const waiting = secrets.filter(({ state }) => state === "waiting").flatMap(({ members }) => members);
  const counted = new Set(catchingUp).difference(new Set(waiting));
  const groups = runs.map((group) => ({
    ...group,
    identity: identityOf(group),
    version: buildLabel(group, runs),
    cameWith: secrets.filter(({ sent }) => sent !== undefined && sent.version === group.version),
    hasDefaultFiles: installsSameFiles(defaultFiles, name, group),
    members: group.members.filter((member) => counted.has(member)),
  }))
    .filter(({ version, members }) => version !== undefined && members.length > 0);
  // A new secret reruns a host's version, which doesn't make that version the one to finish.
  const released = secrets.length > 0 && lastRelease?.isTakenBack === false
    ? groups.find(({ identity }) => isCompatible(identity, identityOf(lastRelease)))
    : undefined;
  // Find the most recently deployed version. Skip catch-ups if possible, because a new host that recently caught up on
  // a missed deployment may have installed an old version.
  const newest = released ?? groups.find(({ way }) => way !== "catch-up") ?? groups[0];
  const others = groups.filter(({ version }) => version !== newest?.version);
  if (newest === undefined || others.length === 0) return [];
  // A version mismatch is normal shortly after a canary deployment. It is also normal shortly after a rollout with
  // `-retain`, while the remaining hosts catch up.
  if (newest.ageMs < CANARY_MS && (mayBeCanary(deployment, hasLostLeader) || lastRelease?.isRetained)) {
    return [];
  }
  const earlier = others.find(({ isRetained }) => isRetained) ?? others.find(({ state }) => state === "ok") ??
    others[0]!;
  const flags = ["-skip-current", ...retained ? ["-retain"] : []];
  const finish = newest.hasDefaultFiles ? rolloutCommand(flags, name, newest) : undefined;
  const isRolledBack = secrets.some(({ isRolledBack, members }) =>
    isRolledBack && members.includes(newest.members[0]!)
  );
  const finishText = secretsAdvice(newest.cameWith, others.flatMap(({ members }) => members), isRolledBack) ??
    (finish === undefined
      ? "To finish, repeat the rollout with -skip-current."
      : advise`To finish, run \`${finish}\`.`);
  // Don't suggest a rollback if all the outdated hosts joined after a complete rollout. New hosts install the last version
  // deployed with `-retain`, which is not always the newest version.
  const isNewHost = !isUnfinished && lastRelease?.isSelection === false &&
    others.every(({ way, ageMs }) => way === "catch-up" && ageMs < newest.ageMs);
  const versions = [...new Set(groups.map(({ version }) => `'${version}'`))];
  return [{
    code: "versions-differ",
    severity: "warning",
    text: `The hosts have different versions of \`${name}\`, and no rollout is in progress: ${
      listNames(versions)
    }.`,
    evidence: [
      ...releaseEvidence(deployment, isNewHost, hasLostLeader),
      ...groups.map(({ version, state, members, ageMs, isRetained }) =>
        `'${version}' ${state === "failed" ? "failed" : "was started"} on ${listNames(members)} ${
          durationText(ageMs)
        } ago.` +
        (isRetained ? " It is retained." : "")
      ),
    ].slice(0, EVIDENCE_MAX),
    advice: isNewHost ? finishText : finishText + advise` To roll back, run \`${rollbackCommand(name)}\`.`,
    members: groups.filter(({ version }) => version !== earlier.version).flatMap(({ members }) => members),
  }];
}

/** Stored sets that differ only in a secret are one version, although their IDs differ. */
function buildLabel({ version, label, build }: RunGroup, all: readonly RunGroup[]): string | undefined {
  if (build === undefined) return label ?? version;
  return all.some((other) => other.version === version && other.build !== build)
    ? `${version}@${build}`
    : version;
}

/**
 * A version that came with a new secret is not promoted without it, and the doctor cannot know the right file.
 * @param behind the hosts that lack the version.
 * @param isRolledBack true if a rollback has undone that secret.
 */
function secretsAdvice(
  cameWith: readonly SecretGroup[],
  behind: readonly string[],
  isRolledBack: boolean,
): string | undefined {
  if (isRolledBack || cameWith.some(({ sent }) => sent!.isUnfinished)) {
    return "To finish, repeat the rollout with the same files.";
  }
  const files = [...Map.groupBy(cameWith, ({ file }) => file)].filter(([, groups]) =>
    !new Set(behind).isSubsetOf(new Set(groups.flatMap(({ members }) => members)))
  ).map(([file]) => file);
  if (files.length === 0) return undefined;
  return advise`The version came with a new ${
    listNames(files)
  }. To finish, roll it out to each group of hosts with that ` +
    "group's own copy, or with `-keep-files` if they don't need one.";
}

function releaseEvidence({ lastRelease }: Deployment, isNewHost: boolean, hasLostLeader: boolean): string[] {
  if (lastRelease?.end === "cut") {
    return [
      `The rollout of '${lastRelease.version}' was interrupted when its leader ${lastRelease.from} restarted, and will not resume.`,
    ];
  }
  if (hasLostLeader && !isNewHost) {
    return [
      `The leader ${lastRelease!.from} cannot say whether the rollout of '${lastRelease!.version}' finished.`,
    ];
  }
  return isNewHost
    ? [`'${lastRelease!.version}' was not retained, so new hosts install the retained version.`]
    : [];
}
