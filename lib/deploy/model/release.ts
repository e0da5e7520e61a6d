/**
 * Defines releases, and the markers that record which deployments were rolled back. See deploy-rules.md for the full
 * rules.
 *
 * - A _run_ is a deployment on one host.
 * - A _retained value_ is an event payload, such as `v2`, that the cluster keeps for new and returning hosts to deploy.
 * - A _revision_ is a deployment's position in the sequence of all deployments with the same event name.
 * - A host's _good version_ is the last version that the host deployed successfully and did not roll back. If the
 *   cluster has a newer retained value, that value is the good version instead.
 * - A _release_ is a rollout or event that changes a host's good version, for example from v1 to v2. If v2 was retained
 *   without any files, the first rollout of v2 that includes files is also a release. Releases are ordered by revision.
 * - A _repair_ is any other rollout or event, such as deploying v2 a second time.
 *
 * Members record whether each deployment was a release or a repair.
 */
import { FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { FILES_MAX, isFileName } from "../../transfer/file_set.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { SENDER_LENGTH_MAX } from "./entry.ts";
import { RESULT } from "./phases.ts";
import { isValidRevision, REVISION, type Revision, REVISION_FIELD } from "./revision.ts";
import { identityKey, identityOf, isCompatible, type VersionIdentity } from "./version_identity.ts";

/** A release names its targets if their names have at most this length together. */
const TARGETS_LENGTH_MAX = 400;
/** A mark has room for this many versions. */
export const MARK_VERSIONS_MAX = 16;
const IDENTITY_LENGTH_MAX = 96;

/** Why a run has begun. */
export const INTENT = oneOf("release", "repair", "rollback", "catch-up");
export type Intent = Of<typeof INTENT>;

export const RELEASE_FIELDS = {
  /** The revision at which it was requested. Its runs have this or a newer one. */
  revision: REVISION_FIELD,
  version: TEXT,
  files: TEXT,
  by: TEXT,
  from: TEXT,
  /** Only if it has few. They tell whom it concerns even if those hosts are down, or have forgotten it. */
  targets: listOf(TEXT),
  /** True if `-tag` or `-node` has selected the targets. Missing if an older leader has led it. */
  isSelection: FLAG,
  /** True if `-keep-files` has changed or withdrawn it at its turn. It then replaces the first record. */
  isAmended: FLAG,
  /** True if it has refused to begin. A rollback passes over it. */
  isWithdrawn: FLAG,
  /** The files that `-file` has named. Missing for an event, and if a leader before version 1.7.0 has led it. */
  namedFiles: listOf(TEXT),
  /** True if its rollout had `-retain`. Missing for an event, and if a leader before version 1.8.0 led it. */
  retains: FLAG,
  /** The selected members that were down, had left or did not answer. Missing in those cases too, and if they are many. */
  away: listOf(TEXT),
  /** The id of the set that `-keep-files` took files from; "" for none. Missing if a leader before version 1.9.0 led it. */
  keptFrom: TEXT,
};
export const OPTIONAL_RELEASE_FIELDS = [
  "files",
  "targets",
  "isSelection",
  "isAmended",
  "isWithdrawn",
  "namedFiles",
  "retains",
  "away",
  "keptFrom",
] as const;

export const RELEASE = objectOf(RELEASE_FIELDS, [...OPTIONAL_RELEASE_FIELDS]);
export type Release = Of<typeof RELEASE>;

/** A member's part in a release, which only rises. `current`: it was skipped, because it had the version. */
export const ROLES = ["other", "target", "current"] as const;
export const ROLE = oneOf(...ROLES.toReversed());
export type Role = Of<typeof ROLE>;

/** A release, as a member tells of it. */
export const KNOWN_RELEASE = objectOf({
  ...RELEASE_FIELDS,
  ageMs: NUMBER,
  isTarget: FLAG,
  hasSucceeded: FLAG,
  /** True if it had a selection, but its version was later retained, or succeeded without one. */
  isPromoted: FLAG,
}, [
  ...OPTIONAL_RELEASE_FIELDS,
  "hasSucceeded",
  "isPromoted",
]);
export type KnownRelease = Of<typeof KNOWN_RELEASE>;

/** A run, as far as it matters for a rollback. */
export const PAST_RUN = objectOf({
  /** Missing if an older agent has run it without a record. */
  version: TEXT,
  payload: TEXT,
  files: TEXT,
  /** Missing from members before version 1.6.0. */
  revision: REVISION_FIELD,
  intent: INTENT,
  state: RESULT,
  isTakenBack: FLAG,
  /** True if nothing ran, because a release found its version on the host. That counts as a success. */
  wasCurrent: FLAG,
  by: TEXT,
  from: TEXT,
  ageMs: NUMBER,
  /** True if the host has recorded neither files nor an intent. The run is an old one, or both were lost. */
  mayLackFiles: FLAG,
}, ["version", "payload", "files", "revision", "wasCurrent", "mayLackFiles"]);
export type PastRun = Of<typeof PAST_RUN>;

const IDENTITY = objectOf({ version: TEXT, files: TEXT });

/** The mark that a rollback leaves on a host. It says which runs are taken back, also those that have yet to end. */
export const ROLLBACK_MARK = objectOf({
  versions: listOf(IDENTITY),
  /** The version that the user has named. With it, all other versions are taken back, whatever `versions` says. */
  to: IDENTITY,
  /** The first release that is taken back; missing if its revision is unknown. */
  since: REVISION,
  /** The revision of the rollback; missing until it has its turn. */
  until: REVISION,
}, ["to", "since", "until"]);
export type RollbackMark = Of<typeof ROLLBACK_MARK>;

/** True if a record can name these members. */
export function areFew(members: readonly string[]): boolean {
  return members.join(" ").length <= TARGETS_LENGTH_MAX;
}

/** True if a release or a turn from another member is within the limits of what a member stores. */
export function isValidRelease(release: Release): boolean {
  const { revision, version, files = "", by, from, targets = [], away = [], namedFiles = [] } = release;
  return isValidRevision(revision) && areFew(targets) && areFew(away) &&
    namedFiles.length <= FILES_MAX && namedFiles.every(isFileName) &&
    [version, files, by, from, release.keptFrom ?? ""].every(({ length }) => length <= SENDER_LENGTH_MAX);
}

export function isValidMark({ versions, to, since, until }: RollbackMark): boolean {
  return until !== undefined && [since ?? until, until].every(isValidRevision) &&
    versions.length <= MARK_VERSIONS_MAX &&
    [...versions, ...to ? [to] : []].every((each) => identityKey(each).length <= IDENTITY_LENGTH_MAX);
}

/** No event has this log, so it marks the revisions that {@linkcode eventRevisionOf} has made. */
const UNORDERED_LOG = Number.MAX_SAFE_INTEGER;

/** A revision for an event that has none: it comes after this stamp, and its Lamport time orders such events. */
export function eventRevisionOf(stamp: number, lTime: string): Revision {
  return { stamp, log: UNORDERED_LOG, number: Math.min(Number(lTime), Number.MAX_SAFE_INTEGER) };
}

/** Hosts can give one event different stamps, but its Lamport time is the same on all. */
function isBefore(a: Revision, b: Revision): boolean {
  return a.log === UNORDERED_LOG && b.log === UNORDERED_LOG ? a.number < b.number : isNewer(b, a);
}

type Markable = Pick<PastRun, "version" | "files" | "revision" | "intent">;

/** True if the mark applies to a run. It applies to none without a revision. */
export function isMarkedBy({ versions, to, since, until }: RollbackMark, run: Markable): boolean {
  const { revision, version, files } = run;
  if (revision === undefined || version === undefined) return false;
  if (since && isBefore(revision, since) || until && !isNewer(until, revision)) return false;
  if (to !== undefined) return version !== to.version || Boolean(files) && files !== to.files;
  // A rollback is no release, so only a rollback to a named version undoes it.
  return run.intent !== "rollback" && versions.some((each) => isCompatible(each, identityOf(run)));
}

export function isGoodRun({ state, isTakenBack }: Pick<PastRun, "state" | "isTakenBack">): boolean {
  return state === "ok" && !isTakenBack;
}

/** A good version. `files` is missing if the host does not know the set of a retained value. */
export const GOOD_VERSION = objectOf({ version: TEXT, files: TEXT }, ["files"]);
export type GoodVersion = Of<typeof GOOD_VERSION>;

/**
 * @param runs the oldest first.
 * @param value the retained value, unless it was taken back on this host.
 */
export function goodVersionOf(
  runs: readonly Omit<PastRun, "ageMs">[],
  value: GoodVersion & { readonly revision: Revision } | undefined,
): GoodVersion | undefined {
  const success = runs.findLast(isGoodRun);
  if (
    value !== undefined &&
    (success === undefined || success.revision && isNewer(value.revision, success.revision))
  ) {
    return { version: value.version, ...value.files && { files: value.files } };
  }
  return success?.version === undefined ? undefined : identityOf(success);
}

/** True if a deployment of this version is a release for a host. Files count only where a handler takes them. */
export function changesGoodVersion(
  { version, files }: VersionIdentity,
  good: GoodVersion | undefined,
  takesFiles: boolean,
): boolean {
  return good?.version !== version || takesFiles && files !== "" && (good.files ?? files) !== files;
}

/**
 * The most exact of the records that members have of one release. A host that takes no files knows none for an event,
 * and members of earlier versions do not record the newer fields.
 */
export function bestRecord<
  T extends Pick<Release, "files" | "isAmended" | "namedFiles" | "retains" | "away" | "keptFrom">,
>(
  records: readonly T[],
): T {
  const best = records.find(({ isAmended }) => isAmended) ?? records.find(({ files }) => files) ??
    records[0]!;
  const namedFiles = records.find((each) => each.namedFiles)?.namedFiles;
  const { retains, away } = records.find((each) => each.retains !== undefined) ?? {};
  const keptFrom = records.find((each) => each.files === best.files && each.keptFrom !== undefined)?.keptFrom;
  return {
    ...best,
    ...namedFiles && { namedFiles },
    ...retains !== undefined && { retains },
    ...away && { away },
    ...keptFrom !== undefined && { keptFrom },
  };
}

/** Sorts the oldest first. */
export function byRevision(a: { readonly revision: Revision }, b: { readonly revision: Revision }): number {
  return Number(isNewer(a.revision, b.revision)) - Number(isNewer(b.revision, a.revision));
}

/** True if a run has the version of a release, and is not older. */
export function belongsTo(run: Pick<PastRun, "version" | "files" | "revision">, release: Release): boolean {
  return run.revision !== undefined && !isNewer(release.revision, run.revision) &&
    isCompatible(identityOf(run), identityOf(release));
}
