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
  hasNotBegun: described(FLAG, "True if no handler has started, so that the host has kept its version."),
  isRefused: described(
    FLAG,
    "True if a command 'prepare' has failed. Otherwise, and before version 1.7.0, missing.",
  ),
  followsFailure: described(FLAG, "True if the last run that began before it has failed too."),
  hasSucceededBefore: described(FLAG, "True if an earlier run of this version has succeeded here."),
  passedAtMs: described(
    NUMBER,
    "Only if its checks have not passed in time, but pass now: since when they do.",
  ),
}, ["isRefused", "passedAtMs"]);
export type RunFailure = Of<typeof RUN_FAILURE>;

/** A name that has run on a host. */
export const INSTALLATION = objectOf({
  name: TEXT,
  services: described(listOf(TEXT), "The services that its handlers deploy."),
  takesFiles: FLAG,
  hasWayBack: described(FLAG, "True if another version has succeeded here, and was not taken back."),
  failure: described(RUN_FAILURE, "Missing unless its last run has failed."),
  succeededAtMs: described(
    NUMBER,
    "When its version was installed. Missing if that run has failed, or lasts.",
  ),
}, ["failure", "succeededAtMs"]);
export type Installation = Of<typeof INSTALLATION>;

/** A set of files that a host should keep. */
export const KEPT_SET = objectOf({
  name: TEXT,
  version: TEXT,
  files: described(TEXT, "The id of the set."),
  isRetained: described(FLAG, "False for the set that a rollback would go to."),
  isPresent: FLAG,
});
export type KeptSet = Of<typeof KEPT_SET>;
