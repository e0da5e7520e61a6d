/**
 * Defines the requests that members use to ask each other about deployment files. Agents older than version 1.5.0 do
 * not recognize these requests, so they send an empty reply.
 */
import { FLAG, listOf, NUMBER, objectOf, type Of, storedAs, TEXT } from "../../base/schema.ts";
import { FILE_SET } from "../../transfer/file_set.ts";
import { REVISION_FIELD } from "../model/revision.ts";

/** A set with which a member has run a version. */
const KNOWN_SET = objectOf({
  set: FILE_SET,
  /** The stamp of its last run, or of the run that has taken it back. */
  stamp: NUMBER,
  isTakenBack: FLAG,
  isWhole: FLAG,
});
export type KnownSet = Of<typeof KNOWN_SET>;

/**
 * Asks which sets a member knows for a version. Hosts also learn the set of a retained value with this request: the
 * value has no field for it, because version 1.4.0 would remove that field.
 */
export const FIND = {
  kind: "files-find",
  request: objectOf({ name: TEXT, version: TEXT, id: TEXT, revision: REVISION_FIELD }, ["id", "revision"]),
  /** `match` is the set with this id, or else that of the deployment with this revision, which can be empty. */
  reply: objectOf({ match: storedAs("placed", FILE_SET), sets: listOf(KNOWN_SET) }, ["match"]),
};
export type FindRequest = Of<typeof FIND.request>;
export type FindReply = Of<typeof FIND.reply>;

/** Asks whether a member has the pieces of a set: all of them, or some. */
export const HOLDS = {
  kind: "files-holds",
  request: objectOf({ digest: TEXT }),
  reply: objectOf({ isWhole: FLAG, hasPart: FLAG }),
};

/** Asks a target which files would change if it went to the set with this id. "" stands for no files. */
export const CHANGES = {
  kind: "files-changes",
  request: objectOf({ name: TEXT, id: TEXT }),
  reply: objectOf({ names: listOf(TEXT) }),
};

/**
 * Tells a target to fetch the files of a roll-out, and to keep them for a minute. A request without a set ends that.
 */
export const OFFER = {
  kind: "files-offer",
  request: objectOf({ id: NUMBER, name: TEXT, from: TEXT, set: FILE_SET }, ["set"]),
  reply: objectOf({ presentBytes: NUMBER, isWhole: FLAG, idleMs: NUMBER, failure: TEXT }),
};
/** An offer ends after this time, unless the leader renews it. */
export const OFFER_MS = 60_000;
/** A run, and a leader, give up on a transfer that has had no piece for this time. */
export const STALL_MS = 60_000;
