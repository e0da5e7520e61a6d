/**
 * The section of an agent's report that lists what is installed on the host. `serf doctor` uses it to identify the
 * change that caused a failure.
 */
import { FAILURE } from "../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";

const RUN_FAILURE = objectOf({
  version: TEXT,
  atMs: described(NUMBER, "When the run began."),
  failedAtMs: NUMBER,
  failure: FAILURE,
  isRollout: described(FLAG, "False for a catch-up or an event."),
  hasNotBegun: described(FLAG, "True if no handler started, so the host kept its version."),
  isRefused: described(
    FLAG,
    "True if a 'prepare' command failed. Omitted otherwise.",
  ),
  followsFailure: described(FLAG, "True if the previous run that started also failed."),
  hasSucceededBefore: described(FLAG, "True if an earlier run of this version has succeeded here."),
  passedAtMs: described(
    NUMBER,
    "When its checks started passing. Present only if they missed the deadline but are passing now.",
  ),
}, ["isRefused", "passedAtMs"]);
export type RunFailure = Of<typeof RUN_FAILURE>;

/** The deployment state of an event that has run on a host. */
export const INSTALLATION = objectOf({
  name: TEXT,
  services: described(listOf(TEXT), "The services that its handlers deploy."),
  takesFiles: FLAG,
  hasWayBack: described(FLAG, "True if another version has succeeded here, and was not rolled back."),
  failure: described(RUN_FAILURE, "Omitted unless its last run failed."),
  succeededAtMs: described(
    NUMBER,
    "When its version was installed. Omitted if that run failed or is still in progress.",
  ),
  needsSecretsKey: described(
    FLAG,
    "True if one of its version's files went only to some hosts, and no handler has a 'secrets' key. Omitted otherwise.",
  ),
}, ["failure", "succeededAtMs", "needsSecretsKey"]);
export type Installation = Of<typeof INSTALLATION>;

/** A set of files that a host should keep. */
export const KEPT_SET = objectOf({
  name: TEXT,
  version: TEXT,
  files: described(TEXT, "The ID of the file set."),
  isRetained: described(FLAG, "False for the rollback target."),
  isPresent: FLAG,
});
export type KeptSet = Of<typeof KEPT_SET>;
