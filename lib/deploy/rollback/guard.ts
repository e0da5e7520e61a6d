/** Checks the finished plan of a rollback. It only refuses, and never chooses. */
import { listNames } from "../../health/text.ts";
import type { TakeBack } from "../model/release.ts";
import { hasSelected } from "../model/release_outcome.ts";
import { identityKey, identityOf, type VersionIdentity } from "../model/version_identity.ts";
import { type ClusterHistory, isRunning, quoted, Refusal, takenBackBy } from "./history.ts";
import {
  givenUpText,
  hasRecordedEnd,
  outcomeOfRelease,
  outcomesOf,
  reasonsToAvoid,
  rollbacksOf,
} from "./outcomes.ts";
import { hasVersion, type Routes } from "./routes.ts";

/**
 * @param isAutomatic true for `-auto-rollback`, which only restores what was there before its own command.
 * @throws {Refusal} if the rollback would not do what the user expects of it.
 */
export function checkRoutes(
  history: ClusterHistory,
  mark: TakeBack,
  routes: Routes,
  isAutomatic: boolean,
): void {
  const reason = mark.to !== undefined
    ? whyNobodyGets(history, mark.to, routes)
    : whyAllStay(history, mark, routes) ??
      (isAutomatic ? undefined : whyNoChange(history, mark, routes) ?? whyGivenUp(history, routes));
  if (reason !== undefined) throw new Refusal(reason);
}

/** The warning for a rollback that names a version which was given up; undefined for none. */
export function givenUpWarning(
  history: ClusterHistory,
  { to }: TakeBack,
  routes: Routes,
): string | undefined {
  if (to === undefined) return undefined;
  const members = [...routes.destinations.keys()];
  const reasons = reasonsToAvoid(history, to, members);
  const takenBack = members.filter((member) =>
    reasons.some((reason) => reason.kind === "rollback" && hasSelected(reason, member))
  );
  const where = takenBack.length > 0 ? ` on ${listNames(takenBack)}` : "";
  return reasons.length === 0
    ? undefined
    : `${quoted(to)} ${givenUpText(reasons)}${where}, and is released again`;
}

function whyNobodyGets(
  { hosts }: ClusterHistory,
  named: VersionIdentity,
  routes: Routes,
): string | undefined {
  const hasIt = routes.destinations.size > 0 || hosts.values().some((host) => hasVersion(host, named));
  return hasIt
    ? undefined
    : `No host would get ${quoted(named)}, because none that answers has had a later version`;
}

function whyAllStay({ hosts }: ClusterHistory, { versions }: TakeBack, routes: Routes): string | undefined {
  const last = versions.at(-1)!;
  const stays = ([member, { version, files }]: [string, VersionIdentity]) =>
    version === last.version && (files === last.files || !hosts.get(member)!.takesFiles);
  const ends = [...routes.concerned];
  if (ends.length === 0 || !ends.every(stays)) return undefined;
  return `Taking back ${quoted(last)} would lead to the same version again`;
}

/**
 * The user may not know that no host has the last release, and then means the one before it. A host that is away can
 * have it, unless its leader has recorded that none has begun it.
 */
function whyNoChange(history: ClusterHistory, mark: TakeBack, routes: Routes): string | undefined {
  const outcomes = outcomesOf(history);
  const releases = takenBackBy(history, mark);
  const last = releases.at(-1);
  // The same rollback can be repeated, and one that stops a release has done something.
  if (last === undefined || !hasRecordedEnd(last) || releases.some((each) => isRunning(history, each))) {
    return undefined;
  }
  const rollbacks = rollbacksOf(outcomes, last);
  if (rollbacks.some(({ kind }) => kind === "rollback")) return undefined;
  const version = quoted(identityOf(last));
  if (releases.every((release) => outcomeOfRelease(outcomes, release)?.hasNotBegun)) {
    return `No host has begun the last release, ${version}`;
  }
  const isNeeded = routes.destinations.size + routes.stranded.length + routes.forgotten.length > 0 ||
    routes.value === "taken-back" || history.hasAbsent || rollbacks.length > 0;
  return isNeeded ? undefined : `No host has the last release, ${version}`;
}

function whyGivenUp(history: ClusterHistory, { destinations }: Routes): string | undefined {
  for (const same of Map.groupBy(destinations, ([, version]) => identityKey(version)).values()) {
    const version = same[0]![1];
    const members = same.map(([member]) => member);
    const reasons = reasonsToAvoid(history, version, members);
    if (reasons.length === 0) continue;
    return `${listNames(members)} would go back to ${quoted(version)}, which ${givenUpText(reasons)}`;
  }
  return undefined;
}
