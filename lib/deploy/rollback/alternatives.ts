/**
 * Finds the alternatives to show when a rollback is refused: the versions currently running, and the earlier versions
 * that the user could roll back to.
 */
import { listNames } from "../../base/human_text.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { PresentVersion } from "../model/progress.ts";
import { belongsTo, byRevision, isGoodRun, type KnownRelease, type PastRun } from "../model/release.ts";
import type { Revision } from "../../retained/revision.ts";
import {
  distinct,
  groupByVersion,
  identityOf,
  isCompatible,
  labelOf,
  type Versioned,
  type VersionIdentity,
} from "../model/version_identity.ts";
import {
  concerning,
  type DeploymentHistory,
  everyoneIn,
  hasTargetIn,
  isForAllHosts,
  lastRunOf,
  type MemberHistory,
  quoted,
  releaseOf,
  releasesOf,
} from "./history.ts";
import { hasEndedWell, hasNotBegun, reasonsToAvoid } from "./outcomes.ts";
import type { Routes } from "./routes.ts";
import { knownVersions } from "./named_version.ts";

/** A version, and the revision of its release. */
type Released = VersionIdentity & { readonly revision: Revision };

/** Groups the hosts by the version that they most recently started deploying. */
export function presentVersions(history: DeploymentHistory): PresentVersion[] {
  const known = knownVersions(history);
  const states = [...history.hosts].flatMap(([member, host]) => {
    const run = lastRunOf(host);
    if (run?.version === undefined) return [];
    return { member, version: labelOf(identityOf(run), known), hasFailed: run.state === "failed" };
  });
  const groups = Map.groupBy(states, ({ version, hasFailed }) => `${hasFailed} ${version}`).values();
  return Array.from(groups, (same) => ({
    version: same[0]!.version,
    hasFailed: same[0]!.hasFailed,
    members: same.map(({ member }) => member),
  }));
}

/** The versions that worked, are not marked bad, and are older than the newest running version. Newest first. */
export function earlierVersions(history: DeploymentHistory): VersionIdentity[] {
  const releases = releasesOf(history);
  const released = (run: PastRun | undefined): Released[] => {
    if (run?.version === undefined) return [];
    const release = releaseOf(run, releases);
    const revision = release?.revision ?? run.revision;
    return revision === undefined ? [] : [{ ...identityOf(run.files ? run : release ?? run), revision }];
  };
  const hosts = [...history.hosts.values()];
  const present = hosts.flatMap((host) => released(lastRunOf(host))).sort(byRevision).at(-1);
  const runs = hosts.flatMap((host) => host.runs);
  const worked = [...runs.filter(isGoodRun).flatMap(released), ...withoutRecords(history, runs)];
  const isEarlier = (each: Released) =>
    present === undefined || isNewer(present.revision, each.revision) && !isCompatible(each, present);
  const choices = (versions: readonly Released[], members: readonly MemberHistory[]) => {
    // A host that is down may be back by the time that the user pastes the command.
    const names = [...members.map(({ member }) => member), ...history.absent];
    return distinct(versions.filter(isEarlier).sort(byRevision).reverse().map(identityOf))
      .filter((version) => reasonsToAvoid(history, version, names).length === 0);
  };
  const own = choices(worked, hosts);
  if (own.length > 0) return own;
  // A host that joined later has had no earlier version, so only the other hosts can vouch for one.
  const general = releases.filter((release) => isForAllHosts(history, release) && hasEndedWell(release));
  return choices(general.map(releasedBy), [...hosts, ...history.others]);
}

/** True if the routes' main version is known to work on the hosts that would get it. */
export function isKnownToWork(history: DeploymentHistory, routes: Routes): boolean {
  const hosts = Array.from(routes.destinations.keys(), (member) => history.hosts.get(member)!);
  return isProven(history, routes) && !failsEverywhere(history, routes.main) &&
    !hosts.some((host) => host.isCurrent && areFailedRollbacks(attemptsAt(routes.main, host)));
}

/**
 * True if the version has failed on all members that have it now, or if every member's last attempt at it was a rollback
 * that failed. The version may have stopped working.
 */
function failsEverywhere(history: DeploymentHistory, version: VersionIdentity): boolean {
  const lastRuns = everyoneIn(history).flatMap((member) => lastRunOf(member) ?? []);
  const runs = lastRuns.filter((run) => isCompatible(identityOf(run), version));
  return runs.length > 0 && runs.every(({ state }) => state === "failed") ||
    areFailedRollbacks(everyoneIn(history).flatMap((member) => attemptsAt(version, member).slice(-1)));
}

function attemptsAt(version: VersionIdentity, { runs }: MemberHistory): PastRun[] {
  return runs.filter((run) => isCompatible(identityOf(run), version));
}

function areFailedRollbacks(runs: readonly PastRun[]): boolean {
  return runs.length > 0 && runs.every(({ intent, state }) => intent === "rollback" && state === "failed");
}

/**
 * If a leader died and never came back, its release has no outcome. That version is suggested only for hosts on which
 * it has worked.
 */
function isProven(history: DeploymentHistory, { main, destinations, value }: Routes): boolean {
  const isMain = (each: Versioned) => isCompatible(identityOf(each), main);
  const releases = releasesOf(history).filter(isMain);
  if (releases.length === 0 || releases.some(hasEndedWell)) return true;
  const hasWorkedOn = (member: string) =>
    history.hosts.get(member)?.runs.some((run) => isMain(run) && run.state === "ok");
  return [...destinations.keys(), ...value === "taken-back" ? history.absent : []].every(hasWorkedOn);
}

/** True if a host would be moved off a working version that is neither the last release nor marked bad. */
export function movesBystander(history: DeploymentHistory, { destinations }: Routes): boolean {
  const last = concerning(history).findLast((release) => !hasNotBegun(history, release));
  if (last === undefined) return false;
  const others = [...destinations.keys()].flatMap((member) => {
    const run = lastRunOf(history.hosts.get(member)!);
    const isOther = run?.state === "ok" && !isCompatible(identityOf(run), identityOf(last));
    return isOther ? [[member, identityOf(run)] as const] : [];
  });
  return groupByVersion(others).some(({ members, ...version }) => {
    const reasons = reasonsToAvoid(history, version, members);
    return !members.every((member) => reasons.some(({ hasSelected }) => hasSelected(member)));
  });
}

/** Lists the hosts on which each version worked, as in `v1 on web1 and web2; v0 on web3`. */
export function whereWorkedText(history: DeploymentHistory, versions: readonly VersionIdentity[]): string {
  const known = knownVersions(history);
  return versions.map((version) => {
    const hasWorked = (run: PastRun) => run.state === "ok" && isCompatible(identityOf(run), version);
    const members = [...history.hosts.keys()].filter((name) => history.hosts.get(name)!.runs.some(hasWorked));
    const label = quoted({ version: labelOf(version, known), files: "" });
    return `${label} on ${members.length === 0 ? "other hosts" : listNames(members)}`;
  }).join("; ");
}

/** The successful releases for which no host still has a run, for example because all hosts were rebuilt. */
function withoutRecords(history: DeploymentHistory, runs: readonly PastRun[]): Released[] {
  return releasesOf(history).filter((release) => hasTargetIn(history.selected, release))
    .filter((release) => hasEndedWell(release) && !runs.some((run) => belongsTo(run, release)))
    .map(releasedBy);
}

function releasedBy(release: KnownRelease): Released {
  return { ...identityOf(release), revision: release.revision };
}
