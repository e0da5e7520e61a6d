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
import { FILES_MAX, ID_DIGITS, isFileName } from "../../transfer/file_set.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { SENDER_LENGTH_MAX } from "../../retained/entry.ts";
import { RESULT } from "./phases.ts";
import { isValidRevision, REVISION, type Revision, REVISION_FIELD } from "../../retained/revision.ts";
import { identityKey, identityOf, isCompatible, type VersionIdentity } from "./version_identity.ts";

/** A release lists its targets only if the combined length of their names is within this limit. */
const TARGETS_LENGTH_MAX = 400;
/** The maximum number of versions in a rollback mark. */
export const MARK_VERSIONS_MAX = 16;
const IDENTITY_LENGTH_MAX = 96;

/** Why a run was started. */
export const INTENT = oneOf("release", "repair", "rollback", "catch-up");
export type Intent = Of<typeof INTENT>;

export const RELEASE_FIELDS = {
  /** The revision at which the release was requested. Its runs have the same revision or a newer one. */
  revision: REVISION_FIELD,
  version: TEXT,
  files: TEXT,
  by: TEXT,
  from: TEXT,
  /** Identifies the affected hosts, even if they are down or have lost their records. Omitted if there are too many. */
  targets: listOf(TEXT),
  /** True if the targets were selected with `-tag` or `-node`. Missing in old records. */
  isSelection: FLAG,
  /**
   * True if `-keep-files` changed or withdrew the release when its turn came. This record then replaces the original
   * one.
   */
  isAmended: FLAG,
  /** True if the leader refused to start the release. Rollbacks ignore withdrawn releases. */
  isWithdrawn: FLAG,
  /** True if its command was cancelled while it was uploading or planning. Its files are then unknown. */
  isCancelled: FLAG,
  /** The files given with `-file`. Missing for events, and in old records. */
  namedFiles: listOf(TEXT),
  /** True if the rollout used `-retain`. Missing for events, and in old records. */
  retains: FLAG,
  /**
   * The selected members that were down, had left or did not answer. Missing if there are too many, and whenever
   * `retains` is missing.
   */
  away: listOf(TEXT),
  /** The ID of the set that `-keep-files` took files from, or "". Missing in old records. */
  keptFrom: TEXT,
  /** True if each host has kept a set of its own. `files` is then only one of them. */
  isMixed: FLAG,
  /** The `namedFiles` that are the same in the set with the ID `from`. Only for a set without origins. */
  unchanged: objectOf({ from: TEXT, names: listOf(TEXT) }),
};
export const OPTIONAL_RELEASE_FIELDS = [
  "files",
  "targets",
  "isSelection",
  "isAmended",
  "isWithdrawn",
  "isCancelled",
  "namedFiles",
  "retains",
  "away",
  "keptFrom",
  "isMixed",
  "unchanged",
] as const;

export const RELEASE = objectOf(RELEASE_FIELDS, [...OPTIONAL_RELEASE_FIELDS]);
export type Release = Of<typeof RELEASE>;

/**
 * A member's role in a release. A role can only change to a later one in this list. `current` means that the member was
 * skipped because it already had the version.
 */
export const ROLES = ["other", "target", "current"] as const;
export const ROLE = oneOf(...ROLES.toReversed());
export type Role = Of<typeof ROLE>;

/** A release, as reported by a member. */
export const KNOWN_RELEASE = objectOf({
  ...RELEASE_FIELDS,
  ageMs: NUMBER,
  isTarget: FLAG,
  hasSucceeded: FLAG,
  /** True if the release went to selected hosts, but its version was later retained or succeeded without a filter. */
  isPromoted: FLAG,
}, [
  ...OPTIONAL_RELEASE_FIELDS,
  "hasSucceeded",
  "isPromoted",
]);
export type KnownRelease = Of<typeof KNOWN_RELEASE>;

/**
 * Only for a set that contains a secret, because it predates 3.0.0 or the `secrets` key: a hash of its other files. Sets
 * that differ only in a secret are one build.
 */
export const BUILD = TEXT;

/** The details of a run that matter for a rollback. */
export const PAST_RUN = objectOf({
  /** Missing if the run was restored from a cursor backup. */
  version: TEXT,
  payload: TEXT,
  files: TEXT,
  /** Missing in old records. */
  revision: REVISION_FIELD,
  intent: INTENT,
  state: RESULT,
  isTakenBack: FLAG,
  /** True if nothing ran, because a release found its version on the host. That counts as a success. */
  wasCurrent: FLAG,
  by: TEXT,
  from: TEXT,
  ageMs: NUMBER,
  /** True if the host recorded neither files nor an intent. Either the run is old, or both fields were lost. */
  mayLackFiles: FLAG,
  build: BUILD,
}, ["version", "payload", "files", "revision", "wasCurrent", "mayLackFiles", "build"]);
export type PastRun = Of<typeof PAST_RUN>;

const IDENTITY = objectOf({ version: TEXT, files: TEXT });

/** The mark that a rollback leaves on a host. It identifies the runs that are undone, including unfinished ones. */
export const ROLLBACK_MARK = objectOf({
  versions: listOf(IDENTITY),
  /** The version that the user named. If set, all other versions are rolled back, regardless of `versions`. */
  to: IDENTITY,
  /** Only in stored marks: the ID of the set that `-keep-files` installed in place of the named version's. */
  instead: TEXT,
  /** The revision of the first release to undo. Missing if unknown. */
  since: REVISION,
  /** The rollback's own revision. Missing until the rollback acquires its lease. */
  until: REVISION,
}, ["to", "instead", "since", "until"]);
export type RollbackMark = Of<typeof ROLLBACK_MARK>;

/** True if the list of names is short enough to store in a record. */
export function areFew(members: readonly string[]): boolean {
  return members.join(" ").length <= TARGETS_LENGTH_MAX;
}

/** True if a release or turn received from another member is within the storage limits. */
export function isValidRelease(release: Release): boolean {
  const { revision, version, files = "", by, from, targets = [], away = [], namedFiles = [] } = release;
  const { keptFrom = "", unchanged = { from: "", names: [] } } = release;
  return isValidRevision(revision) && areFew(targets) && areFew(away) &&
    [namedFiles, unchanged.names].every((names) => names.length <= FILES_MAX && names.every(isFileName)) &&
    [version, files, by, from, keptFrom, unchanged.from].every(({ length }) => length <= SENDER_LENGTH_MAX);
}

export function isValidMark({ versions, to, instead = "", since, until }: RollbackMark): boolean {
  return instead.length <= ID_DIGITS && until !== undefined &&
    [since ?? until, until].every(isValidRevision) &&
    versions.length <= MARK_VERSIONS_MAX &&
    [...versions, ...to ? [to] : []].every((each) => identityKey(each).length <= IDENTITY_LENGTH_MAX);
}

/** No real event has this log ID, so it identifies revisions created by {@linkcode eventRevisionOf}. */
const UNORDERED_LOG = Number.MAX_SAFE_INTEGER;

/** Creates a revision after `stamp` for an event that has none. These revisions are ordered by Lamport time. */
export function eventRevisionOf(stamp: number, lTime: string): Revision {
  return { stamp, log: UNORDERED_LOG, number: Math.min(Number(lTime), Number.MAX_SAFE_INTEGER) };
}

/** Hosts may assign different stamps to the same event, but its Lamport time is the same everywhere. */
function isBefore(a: Revision, b: Revision): boolean {
  return a.log === UNORDERED_LOG && b.log === UNORDERED_LOG ? a.number < b.number : isNewer(b, a);
}

type Markable = Pick<PastRun, "version" | "files" | "revision" | "intent">;

/** True if the mark applies to the run. Always false for a run without a revision. */
export function isMarkedBy({ versions, to, instead, since, until }: RollbackMark, run: Markable): boolean {
  const { revision, version, files } = run;
  if (revision === undefined || version === undefined) return false;
  if (since && isBefore(revision, since) || until && !isNewer(until, revision)) return false;
  if (to !== undefined) {
    return version !== to.version || Boolean(files) && files !== to.files && files !== instead;
  }
  // A rollback is not a release, so only a rollback to a named version can undo it.
  return run.intent !== "rollback" && versions.some((each) => isCompatible(each, identityOf(run)));
}

/** The version that a rollback installs, if the user named one. */
export function restoredBy({ to, instead }: RollbackMark): VersionIdentity | undefined {
  return to && { ...to, ...instead && { files: instead } };
}

export function isGoodRun({ state, isTakenBack }: Pick<PastRun, "state" | "isTakenBack">): boolean {
  return state === "ok" && !isTakenBack;
}

/** `files` is missing if the good version is a retained value whose file set the host does not know. */
export const GOOD_VERSION = objectOf({ version: TEXT, files: TEXT }, ["files"]);
export type GoodVersion = Of<typeof GOOD_VERSION>;

/**
 * @param runs oldest first.
 * @param value the retained value, unless it was rolled back on this host.
 */
export function goodVersionOf(
  runs: readonly Omit<PastRun, "ageMs">[],
  value: GoodVersion & { readonly revision: Revision } | undefined,
): GoodVersion | undefined {
  const success = runs.findLast(isGoodRun);
  const isValueNewer = value && (!success || success.revision && isNewer(value.revision, success.revision));
  if (isValueNewer) return { version: value.version, ...value.files && { files: value.files } };
  return success?.version === undefined ? undefined : identityOf(success);
}

/** True if deploying this version counts as a release for a host. Files matter only if a handler accepts them. */
export function changesGoodVersion(
  { version, files }: VersionIdentity,
  good: GoodVersion | undefined,
  takesFiles: boolean,
): boolean {
  return good?.version !== version || takesFiles && files !== "" && (good.files ?? files) !== files;
}

/**
 * Builds the most complete record of a release from the members' copies. The copies can differ: a host that accepts no
 * files doesn't know an event's file set, and old records lack some fields.
 */
export function bestRecord<T extends Release>(records: readonly T[]): T {
  const best = records.find(({ isAmended }) => isAmended) ?? records.find(({ files }) => files) ??
    records[0]!;
  const namedFiles = records.find((each) => each.namedFiles)?.namedFiles;
  const { retains, away } = records.find((each) => each.retains !== undefined) ?? {};
  return {
    ...best,
    ...namedFiles && { namedFiles },
    ...retains !== undefined && { retains },
    ...away && { away },
  };
}

/** Sorts oldest first. */
export function byRevision(a: { readonly revision: Revision }, b: { readonly revision: Revision }): number {
  return Number(isNewer(a.revision, b.revision)) - Number(isNewer(b.revision, a.revision));
}

/** True if the run has the release's version and is not older than the release. */
export function belongsTo(run: Pick<PastRun, "version" | "files" | "revision">, release: Release): boolean {
  return run.revision !== undefined && !isNewer(release.revision, run.revision) &&
    isCompatible(identityOf(run), identityOf(release));
}
