/** The deployment section of an agent's report. */
import { FAILURE } from "../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { shellCommand } from "../base/shell_command.ts";
import { INSTALLATION, KEPT_SET } from "./installations.ts";

/** A retained event whose last run on this host failed. */
const FAILED_RUN = objectOf({
  name: TEXT,
  atMs: NUMBER,
  failure: FAILURE,
  repeat: described(
    TEXT,
    "The command that reruns the retained payload on this host. Omitted if the payload cannot be passed on a command line, or if the command would install different files.",
  ),
  isRepeated: described(FLAG, "True if the host will try again. Omitted otherwise."),
  isKeptOut: described(
    FLAG,
    "True if the host stays out of DNS, because it has never served. Omitted otherwise.",
  ),
}, ["repeat", "isRepeated", "isKeptOut"]);
export type FailedRun = Of<typeof FAILED_RUN>;

const DEPLOYED_VERSION = objectOf({ name: TEXT, version: TEXT, state: TEXT }, ["version"]);
export type DeployedVersion = Of<typeof DEPLOYED_VERSION>;

/** A catch-up that has been waiting for its files since `atMs`, and the reason they have not arrived. */
const AWAITED = objectOf({ name: TEXT, atMs: NUMBER, failure: FAILURE });
export type AwaitedReport = Of<typeof AWAITED>;

/** A service that is expected to start when `name` is first deployed. */
const UNDEPLOYED_SERVICE = objectOf({ service: TEXT, name: TEXT });
export type UndeployedService = Of<typeof UNDEPLOYED_SERVICE>;

export const DEPLOYMENT_FIELDS = {
  awaitedFiles: described(
    listOf(AWAITED),
    "The retained events whose files this host cannot fetch. Omitted if empty.",
  ),
  pendingCatchUps: described(
    listOf(TEXT),
    "The retained events on which this host is catching up, or may still have to. A catch-up that failed or cannot get its files doesn't count. Omitted if empty.",
  ),
  isUnsynced: described(
    FLAG,
    "True if it has a 'retained' handler, and has not learned the retained values from another member yet. Omitted otherwise.",
  ),
  failedRuns: described(
    listOf(FAILED_RUN),
    "The retained events whose last run failed. Omitted if empty.",
  ),
  deployed: described(
    listOf(DEPLOYED_VERSION),
    "The last run of each event, for up to 16 events. Omitted for a HashiCorp agent.",
  ),
  installations: described(
    listOf(INSTALLATION),
    "Up to 16 events that have run here. Omitted if empty.",
  ),
  /** This field and the next three are present only for a few seconds after a diagnosis requests them. */
  keptSets: described(listOf(KEPT_SET), "The files of the retained versions and rollback targets."),
  unremovedCopies: described(
    listOf(objectOf({ path: TEXT, failure: FAILURE })),
    "The directories of handlers' files that the agent cannot delete. Omitted if empty.",
  ),
  freeBytes: described(NUMBER, "Free space on the disk that holds the snapshot."),
  diskBytes: described(NUMBER, "The size of the disk that holds the snapshot."),
  unhandled: described(
    listOf(TEXT),
    "Retained events that this host has run but no longer has a handler for. Omitted if empty.",
  ),
  undeployed: described(
    listOf(TEXT),
    "Events that this host's handlers would deploy, but that are not retained and have never run here. Omitted if empty.",
  ),
  undeployedServices: described(
    listOf(UNDEPLOYED_SERVICE),
    "Services whose retained handler has never run, and whose checks have never passed here. Omitted if empty.",
  ),
  restarting: described(
    listOf(objectOf({ member: TEXT, name: TEXT })),
    "Members that are restarting for a rollout, with the rollout's name. Omitted if empty.",
  ),
};
export type DeploymentReport = {
  readonly [Key in keyof typeof DEPLOYMENT_FIELDS]?: Of<typeof DEPLOYMENT_FIELDS[Key]>;
};

/** What `serf rollback NAME` would do. */
export const ROLLBACK_PREVIEW = objectOf({
  outcome: described(
    oneOf("possible", "needless", "refused", "unknown"),
    "'needless' if no host would change. 'unknown' if `serf ui` lacks the `write` role.",
  ),
  refusal: described(TEXT, "Why the command would refuse, and how to continue."),
  isRotation: described(FLAG, "True if it would undo only a change of secrets. Otherwise missing."),
}, ["refusal", "isRotation"]);
export type RollbackPreview = Of<typeof ROLLBACK_PREVIEW>;

/**
 * Builds the rollback command to suggest to the user.
 * @param flags command-line flags to include verbatim, such as `-node` and `-tag`.
 */
export function rollbackCommand(name: string, flags: readonly string[] = []): string {
  return shellCommand(["serf rollback", ...flags].join(" "), { name });
}
