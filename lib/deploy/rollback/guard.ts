/** Runs the final safety checks on a rollback plan. The checks can reject the plan, but never change it. */
import { listNames } from "../../base/human_text.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { byRevision, type KnownRelease, restoredBy, type RollbackMark } from "../model/release.ts";
import { isRollbackOutcome } from "../model/release_outcome.ts";
import { isSameRevision } from "../../retained/revision.ts";
import { groupByVersion, identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, isRunning, lastRunOf, quoted, Refusal, undoneBy } from "./history.ts";
import type { LeftOut } from "./left_out.ts";
import {
  failureText,
  getsNoOutcome,
  hasNotBegun,
  type KnownOutcome,
  outcomesOf,
  reasonsToAvoid,
  rollbacksOf,
} from "./outcomes.ts";
import { hasVersion, type Routes } from "./routes.ts";

/**
 * Checks that a rollback has something to undo. Call this once, before the first plan.
 * @param isAutomatic true for `-auto-rollback`, which only restores the state from before its own rollout.
 * @throws {Refusal} if the rollback would not do what the user expects.
 */
export function checkRoutes(
  history: DeploymentHistory,
  mark: RollbackMark,
  routes: Routes,
  isAutomatic: boolean,
): void {
  refuseIf(mark.to === undefined ? whyAllStay(history, mark, routes) : whyNobodyGets(history, mark, routes));
  if (mark.to === undefined && !isAutomatic) {
    refuseIf(whyNoHostHasIt(history, mark, routes) ?? whyHostsKeepIt(history, mark, routes));
  }
}

/**
 * Call this every time a rollback is planned, because more hosts may have started the release since the first plan.
 * @throws {Refusal} if a host would get a version that is not meant for it.
 */
export function checkDestinations(
  history: DeploymentHistory,
  mark: RollbackMark,
  routes: Routes,
  leftOut: readonly LeftOut[],
  isAutomatic: boolean,
): void {
  // The user may name a canary version.
  if (mark.to !== undefined || isAutomatic) return;
  refuseIf(
    whyMarkedBad(history, mark, routes) ?? whyNotAsNamed(history, mark, routes) ?? whyLeftOut(leftOut),
  );
}

function whyMarkedBad(
  history: DeploymentHistory,
  mark: RollbackMark,
  { destinations }: Routes,
): string | undefined {
  const isOwn = (outcome: KnownOutcome) =>
    outcome.kind === "rollback" && isSameRevision(outcome.mark.since, mark.since);
  for (const { members, ...version } of groupByVersion(destinations)) {
    const reasons = reasonsToAvoid(history, version, members).filter((outcome) => !isOwn(outcome));
    if (reasons.length === 0) continue;
    const why = reasons.some(({ kind }) => kind === "rollback")
      ? "was rolled back earlier"
      : failureText(reasons);
    return `${listNames(members)} would go back to ${quoted(version)}, which ${why}`;
  }
  return undefined;
}

/**
 * A plain rollback may finish one that named a version, but must not send a working host to a different version. Nor may
 * it try the named version on working hosts, and skip the host where it has just failed.
 */
function whyNotAsNamed(
  history: DeploymentHistory,
  mark: RollbackMark,
  { destinations }: Routes,
): string | undefined {
  const last = undoneBy(history, mark).at(-1);
  const earlier = outcomesOf(history).filter((each) =>
    isRollbackOutcome(each) && last !== undefined && isNewer(each.revision, last.revision)
  ).sort(byRevision);
  for (const [member, version] of destinations) {
    const named = restoredBy(earlier.findLast(({ hasSelected }) => hasSelected(member))?.mark ?? mark);
    if (named === undefined || isCompatible(named, version)) continue;
    const host = history.hosts.get(member)!;
    const spreadsFailure = isCompatible(identityOf(lastRunOf(host) ?? version), named) &&
      destinations.entries().some(([other, to]) =>
        isCompatible(to, named) && history.hosts.get(other)!.isCurrent
      );
    if (!host.isCurrent && !spreadsFailure) continue;
    return `${member} would go back to ${quoted(version)}, but the last rollback asked for ${quoted(named)}`;
  }
  return undefined;
}

function whyLeftOut([first]: readonly LeftOut[]): string | undefined {
  return first &&
    `${listNames(first.members)} would get ${quoted(first.version)}, which went only to other hosts`;
}

function refuseIf(reason: string | undefined): void {
  if (reason !== undefined) throw new Refusal(reason);
}

/**
 * A rollback never moves a host forward. If no host needs a run, then at least one must already have the named version,
 * and none may have a version that is being undone.
 */
function whyNobodyGets(
  { hosts }: DeploymentHistory,
  mark: RollbackMark,
  routes: Routes,
): string | undefined {
  const { to, versions } = mark;
  const isPresent = (version: VersionIdentity | undefined) =>
    hosts.values().some((host) => hasVersion(host, version));
  if (routes.destinations.size + routes.stranded.length > 0 || isPresent(to) && !versions.some(isPresent)) {
    return undefined;
  }
  return `No host would get ${quoted(to!)}, because the hosts that lack it never had a later version`;
}

function whyAllStay(
  { hosts }: DeploymentHistory,
  { versions }: RollbackMark,
  routes: Routes,
): string | undefined {
  const last = versions.at(-1)!;
  const stays = ([member, { version, files }]: [string, VersionIdentity]) =>
    version === last.version && (files === last.files || !hosts.get(member)!.takesFiles);
  const ends = [...routes.concerned];
  if (ends.length === 0 || !ends.every(stays)) return undefined;
  return `Rolling back ${quoted(last)} would restore the same version`;
}

/**
 * Only a rollback to a named version can undo another rollback. Without this check, a plain rollback would report that
 * its work is done.
 */
function whyHostsKeepIt(
  { hosts }: DeploymentHistory,
  { versions }: RollbackMark,
  routes: Routes,
): string | undefined {
  const last = versions.at(-1)!;
  const keeping = [...routes.concerned.keys()].filter((member) => {
    const run = lastRunOf(hosts.get(member)!);
    return run?.intent === "rollback" && isCompatible(identityOf(run), last);
  });
  if (routes.destinations.size > 0 || keeping.length === 0) return undefined;
  const problem = `${listNames(keeping)} got ${quoted(last)} from another rollback`;
  return `${problem}, so you must name the version to restore`;
}

/** If no host has the latest version, the user probably meant to roll back the version that is running instead. */
function whyNoHostHasIt(history: DeploymentHistory, mark: RollbackMark, routes: Routes): string | undefined {
  const releases = undoneBy(history, mark);
  const last = releases.at(-1);
  if (last === undefined || getsNoOutcome(last)) return undefined;
  // A rollback is still valid if it only stops a release or repeats an earlier rollback.
  if (releases.some((each) => isRunning(history, each)) || wasRolledBack(history, last, "rollback")) {
    return undefined;
  }
  const version = quoted(identityOf(last));
  if (releases.every((each) => hasNotBegun(history, each))) {
    return last.isCancelled
      ? `The last rollout, of ${version}, was cancelled before it reached any host`
      : `No host has started deploying the latest version, ${version}`;
  }
  const mayHaveIt = routes.destinations.size + routes.stranded.length + routes.forgotten.length > 0 ||
    routes.value === "taken-back" && !history.hasOtherTargets || history.absent.length > 0;
  return mayHaveIt || wasRolledBack(history, last, "auto-rollback")
    ? undefined
    : `No host has the latest version, ${version}`;
}

/** True if a rollback of this kind undid the release on all selected hosts. */
function wasRolledBack(
  history: DeploymentHistory,
  release: KnownRelease,
  kind: KnownOutcome["kind"],
): boolean {
  return rollbacksOf(history, release).some((rollback) =>
    rollback.kind === kind && history.hosts.keys().every(rollback.hasSelected)
  );
}
