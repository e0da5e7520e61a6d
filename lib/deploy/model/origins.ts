/**
 * Defines the _origins_ that 2.0.0 stored with each set. secrets/migration.ts turns them into sends. They stay in the
 * stored sets, with all their fields, so that a downgrade loses nothing.
 */
import { listOf, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { SET_SUMMARY_FIELDS } from "../../transfer/file_set.ts";

const LINEAGE = objectOf({
  name: TEXT,
  /** The `shortHash` of the content, or "" for a file that was dropped. */
  key: TEXT,
  codeOf: TEXT,
  codeAt: NUMBER,
  replaces: listOf(TEXT),
  updatedAt: NUMBER,
}, ["codeOf", "updatedAt"]);

/** A command that succeeded, and the hosts for which it meant some files. */
const GRANT = objectOf({
  /** `restored` reused an earlier set, and sent nothing. */
  kind: oneOf("named", "promoted", "restored"),
  names: listOf(TEXT),
  stamp: NUMBER,
  /** Like a selector's `hashed`. Missing if the command was for all hosts. */
  hosts: TEXT,
  tags: mapOf(TEXT),
  /** The members that were away and not selected when the set was retained, in the format of `hosts`. */
  except: TEXT,
  /** Set for an edit by `serf app env`. The edited file has also inherited the grants of the original. */
  over: TEXT,
  id: TEXT,
  undoes: listOf(TEXT),
  shared: listOf(TEXT),
  since: NUMBER,
}, ["hosts", "tags", "except", "over", "id", "undoes", "shared", "since"]);
export type Grant = Of<typeof GRANT>;

export const SENT_SET = objectOf({
  ...SET_SUMMARY_FIELDS,
  digest: TEXT,
  origins: objectOf({ files: listOf(LINEAGE), grants: listOf(GRANT) }),
}, ["origins"]);
export type SentSet = Of<typeof SENT_SET>;
