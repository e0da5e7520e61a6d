/** Schemas for the replies that tell clients which application versions are deployed or retained. See deploy.md. */
import { FAILURE, OUTPUT, OUTPUT_LINES } from "../../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { RESULT } from "./phases.ts";
import { LABEL, ROLLOUT_VIEW, VERSION, VERSION_FIELDS } from "./progress.ts";

const NAMES = listOf(TEXT);

const RETAINED_VALUE = objectOf({
  name: TEXT,
  payload: described(TEXT, "In base64."),
  from: described(TEXT, "The member that has sent it."),
  atMs: described(NUMBER, "When that was, by its clock, in milliseconds since the Unix epoch."),
});
export const RETAINED = objectOf({ values: listOf(RETAINED_VALUE) });
export type RetainedValue = Of<typeof RETAINED_VALUE>;

/** `unknown` is for the runs of older agents. */
export const TRIGGER = oneOf("rollout", "catch-up", "event", "unknown");

/** `version` and `payload` are missing for a run of an older agent, which has not recorded them. */
export const RUN_FIELDS = {
  ...VERSION_FIELDS,
  files: described(TEXT, "The id of its set of files. Missing for none."),
  state: RESULT,
  failure: FAILURE,
  way: TRIGGER,
  by: described(TEXT, "The user, as the client has claimed it; '' if unknown."),
  from: described(TEXT, "The member that has sent it; '' if unknown."),
  ageMs: described(NUMBER, "The time since the run began."),
  failedAgeMs: described(
    NUMBER,
    "The time since it has failed. Only for a failed run, and not from version 1.4.0.",
  ),
  hasNotBegun: described(
    FLAG,
    "True if it has failed before a handler started, so that the host has kept its version. Otherwise missing.",
  ),
};
export const RUN_SUMMARY = objectOf(RUN_FIELDS, [
  "version",
  "payload",
  "files",
  "failedAgeMs",
  "hasNotBegun",
]);
export type RunSummary = Of<typeof RUN_SUMMARY>;

/**
 * The hosts with one version and state. The other fields are those of the release of that version, or else of their
 * newest run that is no catch-up.
 */
const RUN_GROUP = objectOf({
  ...RUN_FIELDS,
  members: NAMES,
  isRetained: FLAG,
  isTakenBack: described(
    FLAG,
    "Only with the earlier runs: true if the version was taken back. Otherwise missing.",
  ),
  areFilesGone: described(
    FLAG,
    "Only with the earlier runs: true if no live host has its files any more. Otherwise missing.",
  ),
  label: LABEL,
}, ["version", "payload", "files", "label", "failedAgeMs", "hasNotBegun", "isTakenBack", "areFilesGone"]);
export type RunGroup = Of<typeof RUN_GROUP>;

/** How the roll-out of a release has ended. `cut`: its leader has restarted, and does not resume it. */
export const RELEASE_END = oneOf("ended", "cut");
export type ReleaseEnd = Of<typeof RELEASE_END>;

export const FAILED_RUN_FIELDS = {
  failure: FAILURE,
  ageMs: described(NUMBER, "The time since it has failed."),
  output: described(OUTPUT_LINES, "The last lines that the handlers have printed."),
  explanation: described(OUTPUT_LINES, "What the command 'explain' of a failing check has printed."),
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
  isSelection: described(FLAG, "True if -tag or -node has selected its targets. Missing if that is unknown."),
  isRetained: described(FLAG, "True if its version is the retained one."),
  isTakenBack: described(FLAG, "True if a rollback has taken it back on all hosts that have answered."),
  end: described(
    RELEASE_END,
    "'cut' if its leader has restarted, and does not resume it. Missing while it runs, for an event, and if its leader does not tell.",
  ),
  failedRun: described(
    FAILED_RUN,
    "The first of its runs that have failed and were taken back. Missing for none.",
  ),
}, ["files", "label", "isSelection", "end", "failedRun"]);
export type LastRelease = Of<typeof LAST_RELEASE>;

const DEPLOYMENT = objectOf({
  name: TEXT,
  runs: described(listOf(RUN_GROUP), "The newest first. A run of an older agent has no version."),
  retained: described(VERSION, "Missing if no value is retained."),
  catchingUp: described(NAMES, "The hosts that have a handler with 'retained'."),
  withoutRun: described(NAMES, "Those among them that have not run it yet."),
  lastRelease: described(LAST_RELEASE, "Missing if no member knows a release."),
}, ["retained", "lastRelease"]);
export type Deployment = Of<typeof DEPLOYMENT>;

export const DEPLOYED = objectOf({
  deployments: listOf(DEPLOYMENT),
  rollouts: described(
    listOf(ROLLOUT_VIEW),
    "The running roll-outs, and the last ended one of each other name.",
  ),
  down: described(NAMES, "The failed members."),
  silent: described(NAMES, "The live members that have not answered."),
  older: described(NAMES, "The members that are older than version 1.4.0, and cannot tell."),
  cut: described(NAMES, "The members with more names than fit into an answer. Ask for a single name."),
});
export type Deployed = Of<typeof DEPLOYED>;

const RUN_OUTPUT_FIELDS = { run: RUN_SUMMARY, output: OUTPUT };
export const RUN_OUTPUT = objectOf(RUN_OUTPUT_FIELDS);
export type RunOutput = Of<typeof RUN_OUTPUT>;

/** The last run of a name on one host. */
export const RUN_LOG = objectOf({
  ...RUN_OUTPUT_FIELDS,
  takenBack: described(
    RUN_OUTPUT,
    "An earlier run that has failed with the last release, and was taken back. Missing for none.",
  ),
}, ["takenBack"]);
export type RunLog = Of<typeof RUN_LOG>;
