/** Defines the requests that members use to ask each other about deployment files. */
import { FLAG, listOf, NUMBER, objectOf, type Of, storedAs, TEXT } from "../../base/schema.ts";
import { FILE_SET } from "../../transfer/file_set.ts";
import { REVISION_FIELD } from "../../retained/revision.ts";
import { BUILD } from "../model/release.ts";
import { SENT_SET } from "../model/origins.ts";

/** A file set that a member has used to deploy a version. */
const KNOWN_SET = objectOf({
  set: SENT_SET,
  /** The stamp of the set's last run, or of the run that rolled it back. */
  stamp: NUMBER,
  isTakenBack: FLAG,
  isWhole: FLAG,
  /** True if the member's last run, or else its last success, had this set. */
  isRunning: FLAG,
  hasWorked: FLAG,
  build: BUILD,
}, ["isRunning", "hasWorked", "build"]);
export type KnownSet = Of<typeof KNOWN_SET>;

/**
 * Asks which file sets a member knows for a version. Hosts also use this request to find a retained value's set. The
 * value itself has no field for the set.
 */
export const FIND = {
  kind: "files-find",
  request: objectOf({ name: TEXT, version: TEXT, id: TEXT, revision: REVISION_FIELD }, ["id", "revision"]),
  /** `match` is the set with the given `id`. Without an `id`, it is the set deployed at `revision`, and may be empty. */
  reply: objectOf({ match: storedAs("placed", SENT_SET), sets: listOf(KNOWN_SET) }, ["match"]),
};
export type FindRequest = Of<typeof FIND.request>;
export type FindReply = Of<typeof FIND.reply>;

/** Asks whether a member has all or part of a file set. */
export const HOLDS = {
  kind: "files-holds",
  request: objectOf({ digest: TEXT }),
  reply: objectOf({ isWhole: FLAG, hasPart: FLAG }),
};

/** Asks a target which files would change if it switched to the set with this ID. "" means no files. */
export const CHANGES = {
  kind: "files-changes",
  request: objectOf({ name: TEXT, id: TEXT }),
  reply: objectOf({ names: listOf(TEXT) }),
};

/** Tells a target to fetch a rollout's files and keep them for a minute. Omitting `set` withdraws the offer. */
export const OFFER = {
  kind: "files-offer",
  request: objectOf({ id: NUMBER, name: TEXT, from: TEXT, set: FILE_SET }, ["set"]),
  reply: objectOf({ presentBytes: NUMBER, isWhole: FLAG, idleMs: NUMBER, failure: TEXT }),
};
/** An offer expires after this time, unless the leader renews it. */
export const OFFER_MS = 60_000;
/** Runs and leaders give up on a transfer if no piece arrives for this long. */
export const STALL_MS = 60_000;
