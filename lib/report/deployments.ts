/** The deployment section of an agent's report. */
import { FAILURE } from "../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { shellCommand } from "../base/shell_command.ts";
import { INSTALLATION, KEPT_SET } from "./installations.ts";

/** The last run of a retained event on a host, which has failed. */
const FAILED_RUN = objectOf({
  name: TEXT,
  atMs: NUMBER,
  failure: FAILURE,
  repeat: described(
    TEXT,
    "The command that runs the retained payload on this host again. Missing if none can carry it, or if it would install other files.",
  ),
  isRepeated: described(FLAG, "True if the host will try again. Otherwise missing."),
  isKeptOut: described(
    FLAG,
    "True if the host stays out of DNS, because it has never served. Otherwise missing.",
  ),
}, ["repeat", "isRepeated", "isKeptOut"]);
export type FailedRun = Of<typeof FAILED_RUN>;

const DEPLOYED_VERSION = objectOf({ name: TEXT, version: TEXT, state: TEXT }, ["version"]);
export type DeployedVersion = Of<typeof DEPLOYED_VERSION>;

/** A catch-up that has waited for its files since `atMs`, and why they do not come. */
const AWAITED = objectOf({ name: TEXT, atMs: NUMBER, failure: FAILURE });
export type AwaitedReport = Of<typeof AWAITED>;

/** A service that the first deployment of `name` is to start. */
const UNDEPLOYED_SERVICE = objectOf({ service: TEXT, name: TEXT });
export type UndeployedService = Of<typeof UNDEPLOYED_SERVICE>;

export const DEPLOYMENT_FIELDS = {
  awaitedFiles: described(
    listOf(AWAITED),
    "The retained events whose files this host does not get. Missing for none.",
  ),
  failedRuns: described(
    listOf(FAILED_RUN),
    "The retained events that have failed at their last run. Missing for none.",
  ),
  deployed: described(
    listOf(DEPLOYED_VERSION),
    "The last run of up to 16 names. Missing before version 1.4.0.",
  ),
  installations: described(
    listOf(INSTALLATION),
    "Up to 16 names that have run here. Missing for none, and before version 1.6.0.",
  ),
  /** This field and the next three exist only for some seconds after a diagnosis has asked for them. */
  keptSets: described(listOf(KEPT_SET), "The files of the retained versions, and of the way back."),
  unremovedCopies: described(
    listOf(objectOf({ path: TEXT, failure: FAILURE })),
    "The directories of handlers' files that the agent cannot delete. Missing for none.",
  ),
  freeBytes: described(NUMBER, "The room on the disk of the snapshot."),
  diskBytes: described(NUMBER, "The size of that disk."),
  unhandled: described(
    listOf(TEXT),
    "The retained names that this host has run, but has no handler for any more. Missing for none.",
  ),
  undeployed: described(
    listOf(TEXT),
    "The names that its handlers would deploy, but that are not retained and have never run here. Missing for none.",
  ),
  undeployedServices: described(
    listOf(UNDEPLOYED_SERVICE),
    "The services of its retained handlers for these names, if they have never passed here. Missing for none.",
  ),
  restarting: described(
    listOf(objectOf({ member: TEXT, name: TEXT })),
    "The members that restart for a roll-out, with its name. Missing for none.",
  ),
};
export type DeploymentReport = {
  readonly [Key in keyof typeof DEPLOYMENT_FIELDS]?: Of<typeof DEPLOYMENT_FIELDS[Key]>;
};

/** The command that all advice names for going back. @param flags as they are typed, such as those of a selection. */
export function rollbackCommand(name: string, flags: readonly string[] = []): string {
  return shellCommand(["serf rollback", ...flags].join(" "), { name });
}
