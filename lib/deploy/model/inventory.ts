/** Schemas for the replies that tell clients which application versions are deployed. See deploy.md. */
import { FAILURE, OUTPUT, OUTPUT_LINES } from "../../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { SECRET_GROUP } from "../../report/secrets.ts";
import { RESULT } from "./phases.ts";
import { LABEL, ROLLOUT_VIEW, VERSION, VERSION_FIELDS } from "./progress.ts";

const NAMES = listOf(TEXT);

/** `unknown` is for runs that were restored from a cursor backup. */
export const TRIGGER = oneOf("rollout", "catch-up", "event", "unknown");

/** `version` and `payload` are missing if the run was restored from a cursor backup that does not have them. */
export const RUN_FIELDS = {
  ...VERSION_FIELDS,
  files: described(TEXT, "The ID of its file set, if any."),
  state: RESULT,
  failure: FAILURE,
  way: TRIGGER,
  by: described(TEXT, "The user name that the client claimed; '' if unknown."),
  from: described(TEXT, "The member that sent it; '' if unknown."),
  ageMs: described(NUMBER, "The time since the run began."),
  failedAgeMs: described(
    NUMBER,
    "The time since the run failed. Only for failed runs.",
  ),
  hasNotBegun: described(
    FLAG,
    "True if the run failed before any handler started, so the host kept its version. Otherwise missing.",
  ),
};
export const RUN_OPTIONAL = ["version", "payload", "files", "failedAgeMs", "hasNotBegun"] as const;
const RUN_SUMMARY = objectOf(RUN_FIELDS, RUN_OPTIONAL);
export type RunSummary = Of<typeof RUN_SUMMARY>;

const RUN_PART = objectOf({
  members: NAMES,
  way: TRIGGER,
  by: RUN_FIELDS.by,
  from: RUN_FIELDS.from,
  ageMs: described(NUMBER, "The time since the newest of these runs began."),
  isRestored: described(FLAG, "True if the runs returned the hosts to an earlier version."),
});

/**
 * A group of hosts with the same version, state and failure. The other fields come from that version's release or, failing that,
 * from the group's newest run that is not a catch-up.
 */
const RUN_GROUP = objectOf({
  ...RUN_FIELDS,
  members: NAMES,
  isRetained: FLAG,
  isTakenBack: described(
    FLAG,
    "Only when earlier runs are requested: true if the version was rolled back. Otherwise missing.",
  ),
  areFilesGone: described(
    FLAG,
    "Only when earlier runs are requested: true if no live host has its files any more. Otherwise missing.",
  ),
  label: LABEL,
  build: described(TEXT, "Only if its set contains a secret: an ID for all sets with the same other files."),
  parts: described(
    listOf(RUN_PART),
    "How the hosts got the version. Only if that differs, or they were rolled back.",
  ),
}, [...RUN_OPTIONAL, "label", "isTakenBack", "areFilesGone", "build", "parts"]);
export type RunGroup = Of<typeof RUN_GROUP>;

/** How a release's rollout ended. `cut` means that the leader restarted and did not resume the rollout. */
export const RELEASE_END = oneOf("ended", "cut");
export type ReleaseEnd = Of<typeof RELEASE_END>;

export const FAILED_RUN_FIELDS = {
  failure: FAILURE,
  ageMs: described(NUMBER, "The time since the run failed."),
  output: described(OUTPUT_LINES, "The last lines of handler output."),
  explanation: described(OUTPUT_LINES, "The output of a failing check's 'explain' command."),
};
const FAILED_RUN = objectOf({ member: TEXT, ...FAILED_RUN_FIELDS });
export type FailedRun = Of<typeof FAILED_RUN>;

const LAST_RELEASE = objectOf({
  version: VERSION_FIELDS.version,
  files: RUN_FIELDS.files,
  label: LABEL,
  by: RUN_FIELDS.by,
  from: RUN_FIELDS.from,
  ageMs: described(NUMBER, "The time since it was requested."),
  isSelection: described(FLAG, "True if its targets were selected with -tag or -node. Missing if unknown."),
  isRetained: described(FLAG, "True if its version is the retained one."),
  isTakenBack: described(FLAG, "True if it was rolled back on every host that answered."),
  end: described(
    RELEASE_END,
    "'cut' if its leader restarted without resuming it. Missing if it is still running, was an event, or its leader does not report this.",
  ),
  failedRun: described(
    FAILED_RUN,
    "Its first run that failed and was rolled back, if any.",
  ),
}, ["files", "label", "isSelection", "end", "failedRun"]);
export type LastRelease = Of<typeof LAST_RELEASE>;

const DEPLOYMENT = objectOf({
  name: TEXT,
  runs: described(listOf(RUN_GROUP), "Newest first. A run has no version if its record was lost."),
  retained: described(VERSION, "Missing if no value is retained."),
  catchingUp: described(NAMES, "The hosts that have a handler with 'retained'."),
  withoutRun: described(NAMES, "The hosts with a 'retained' handler that have not run it yet."),
  lastRelease: described(LAST_RELEASE, "Missing if no member has a record of a version change."),
  secrets: described(listOf(SECRET_GROUP), "The live hosts' secrets. Missing if the event never had any."),
}, ["retained", "lastRelease", "secrets"]);
export type Deployment = Of<typeof DEPLOYMENT>;

export const DEPLOYED = objectOf({
  deployments: listOf(DEPLOYMENT),
  rollouts: described(
    listOf(ROLLOUT_VIEW),
    "The rollouts in progress, and the last finished rollout for every other event name.",
  ),
  recordedRollout: described(
    ROLLOUT_VIEW,
    "Only for a single name: its last rollout as the hosts recorded it, if its leader no longer reports it.",
  ),
  starting: described(
    NAMES,
    "Only for a single name: the members on which a command is uploading or planning a rollout. Omitted if empty.",
  ),
  down: described(NAMES, "The failed members, even if this agent knows of them only from its peers."),
  silent: described(NAMES, "The live members that did not answer."),
  older: described(NAMES, "The members that cannot report deployments, such as HashiCorp's agents."),
  cut: described(
    NAMES,
    "The members with too many event names to fit in one reply. Request a single name instead.",
  ),
}, ["recordedRollout", "starting"]);
export type Deployed = Of<typeof DEPLOYED>;

const RUN_OUTPUT_FIELDS = { run: RUN_SUMMARY, output: OUTPUT };
export const RUN_OUTPUT = objectOf(RUN_OUTPUT_FIELDS);
export type RunOutput = Of<typeof RUN_OUTPUT>;

/** One host's last run for an event name. */
export const RUN_LOG = objectOf({
  ...RUN_OUTPUT_FIELDS,
  takenBack: described(
    RUN_OUTPUT,
    "An earlier run of the latest version that failed and was rolled back, if any.",
  ),
}, ["takenBack"]);
export type RunLog = Of<typeof RUN_LOG>;
