/** Schemas for reporting rollout plans, progress and results to clients. See deploy.md. */
import { FAILURE, OUTPUT, OUTPUT_LINES } from "../../base/guest_view.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { CAUSE } from "./failure.ts";
import { TRANSFER_VIEW } from "./transfer_view.ts";

const NAMES = listOf(TEXT);

export const VERSION_FIELDS = {
  version: described(TEXT, "The payload if it is printable and at most 64 bytes long; otherwise its hash."),
  payload: described(TEXT, "In base64. Missing if longer than 768 bytes."),
};
export const VERSION = objectOf(VERSION_FIELDS, ["payload"]);
export type Version = Of<typeof VERSION>;

export const LABEL = described(
  TEXT,
  "The version and its file set ID, if another file set has the same payload. Otherwise missing.",
);

/** A version, and the roll-out or event that has brought it. */
const ORIGIN = objectOf({ version: TEXT, by: TEXT, from: TEXT, ageMs: NUMBER });
export type Origin = Of<typeof ORIGIN>;

/** The hosts that have begun this version last. */
const PRESENT_VERSION = objectOf({ version: TEXT, hasFailed: FLAG, members: NAMES });
export type PresentVersion = Of<typeof PRESENT_VERSION>;

const ROLLBACK_PLAN = objectOf({
  /** The versions that the rollback takes back, the newest first. */
  from: listOf(ORIGIN),
  /** The version that most targets go to. */
  to: VERSION,
  /** True if it replaces the retained value, or renews it for hosts that are down. */
  retains: FLAG,
  /** The targets with a handler that still runs. They go last. */
  running: NAMES,
  /** The targets that go to other versions than `to`, with the whole payloads. */
  others: listOf(objectOf({ version: TEXT, files: TEXT, payload: TEXT, label: TEXT, members: NAMES })),
  /** The targets that have no version to go to, and therefore fail. */
  stranded: NAMES,
  /** The failing targets that still count against `-max-failures`, because this rollback has broken them. */
  broken: NAMES,
  /** True if it covers all targets, but cannot replace a retained value that it takes back. */
  keepsBadValue: FLAG,
  /** The names of the files that change, as far as the hosts know that. */
  changedFiles: NAMES,
  /** What the targets have. Only if none of them must run. */
  present: listOf(PRESENT_VERSION),
  /** A sentence with the command that goes further back, if `-auto-rollback` has left nothing to do. */
  advice: TEXT,
}, ["others", "stranded", "broken", "keepsBadValue", "changedFiles", "present", "advice"]);
export type RollbackPlan = Of<typeof ROLLBACK_PLAN>;

/** The files that `-keep-files` has kept, and their version. That is "" if there was none with files. */
export const KEPT_FILES = objectOf({ from: TEXT, names: NAMES });

export const ROLLOUT_PLAN = objectOf({
  /** In the order in which they start. */
  targets: NAMES,
  /** The targets with an already failing check. In a rollback, also the targets whose last run did not succeed. */
  failing: NAMES,
  batch: NUMBER,
  /** The services that can be without a host during a drain. */
  interrupted: NAMES,
  /** The selected members that cannot take part. */
  down: NAMES,
  silent: NAMES,
  older: NAMES,
  left: NAMES,
  /** The members with a matching handler that does not run, because it has `once`. */
  withOnce: NAMES,
  /** 0 from an agent of version 1.3.0, which has none of the following fields. */
  id: NUMBER,
  /** The targets that `-skip-current` skips, or that have nothing to take back. */
  current: NAMES,
  /** The targets that have the payload and do not run it, but would catch up if it were retained. */
  outside: NAMES,
  /** True if the leading agent restarts at the end. */
  restartsLeader: FLAG,
  /** True if it will not be retained, because too many members are out of reach. */
  isMinority: FLAG,
  /** What most targets ran before. */
  previous: VERSION,
  warnings: listOf(TEXT),
  /** The capability of the leader. See capability.ts. */
  capability: NUMBER,
  /** Only for a rollback. */
  wayBack: ROLLBACK_PLAN,
  /** Where `-auto-rollback` would take most targets, with the whole payload, and the labels of the other versions. */
  fallback: objectOf({ version: TEXT, payload: TEXT, files: TEXT, label: LABEL, others: NAMES }, [
    "files",
    "label",
    "others",
  ]),
  /** True for a roll-out that changes no target's good version. There is nothing to take back after it. */
  isRepair: FLAG,
  /** Only for a repair that keeps all files, since version 1.9.0: true if its success would clear a bad mark. */
  isMarkedBad: FLAG,
  /** True if an earlier release has brought the version to all its targets. A failure then says nothing against it. */
  isRepeat: FLAG,
  /** In a rollback: the targets that may have the bad version, but have lost their records. */
  forgotten: NAMES,
  /** Only for a roll-out. A rollback has its label in `wayBack`. */
  label: LABEL,
  /** Only with `-keep-files`. It can change until the roll-out has its turn. */
  kept: KEPT_FILES,
}, ["previous", "wayBack", "fallback", "isRepair", "isMarkedBad", "isRepeat", "forgotten", "label", "kept"]);
export type RolloutPlan = Of<typeof ROLLOUT_PLAN>;

const EXPLANATION = described(OUTPUT_LINES, "The output of a failing check's 'explain' command.");

export const HOST_RESULT = objectOf({
  member: TEXT,
  status: oneOf("ok", "failed", "unknown"),
  durationMs: NUMBER,
  failure: described(FAILURE, "'' if the status is 'ok'."),
  cause: CAUSE,
  hasNotBegun: described(
    FLAG,
    "True if the host failed before its handlers ran, and so kept its version. Otherwise missing.",
  ),
  isSignatureRejected: described(
    FLAG,
    "True if it rejected the version's signature, or found none. Otherwise missing.",
  ),
  output: described(OUTPUT_LINES, "The last lines of handler output."),
  explanation: EXPLANATION,
}, ["cause", "hasNotBegun", "isSignatureRejected", "explanation"]);
export type HostResult = Of<typeof HOST_RESULT>;

const RUNNING_HOST = objectOf({
  member: TEXT,
  step: TEXT,
  failure: described(FAILURE, "What the host is waiting for, or ''."),
  durationMs: NUMBER,
  lastLine: OUTPUT,
  explanation: EXPLANATION,
}, ["explanation"]);
export type RunningHost = Of<typeof RUNNING_HOST>;

/** `unaffected`: a rollback has nothing to take back there. `unneeded`: `only_if` has said so. */
export const SKIPPED_HOST = objectOf({
  member: TEXT,
  reason: oneOf("current", "unaffected", "unneeded", "left"),
});
export type SkippedHost = Of<typeof SKIPPED_HOST>;

const STEP_FIELDS = {
  results: described(
    listOf(HOST_RESULT),
    "In order of completion. A host that succeeds and later fails has two results.",
  ),
  running: listOf(RUNNING_HOST),
  waiting: described(TEXT, "Why no more hosts can start yet, other than a full batch."),
  sending: described(TRANSFER_VIEW, "The file transfer. Missing if no target needed any files."),
};

const END = objectOf({
  isRetained: FLAG,
  /** Why it was not retained, or has stopped without a failed host. Clients of version 1.3.0 print it. */
  retainFault: TEXT,
  skipped: listOf(SKIPPED_HOST),
  /** The id of the rollback that `-auto-rollback` has started. */
  rollbackId: NUMBER,
  /** After a failure: true if `-tag` no longer selects all targets. Advice must then name them. */
  hasChangedTags: FLAG,
  /** True if one host has stopped a rollback, and `-max-failures=1` would not risk the last healthy host. */
  canPassFailure: FLAG,
}, ["rollbackId", "hasChangedTags", "canPassFailure"]);
export type RolloutEnd = Of<typeof END>;

/** For the client that has planned the roll-out. The results only grow, so it asks for the rest of them. */
export const ROLLOUT_PROGRESS = objectOf({
  ...STEP_FIELDS,
  /** The present plan, until the client has a result, and again at the end. It can change after a wait. */
  plan: ROLLOUT_PLAN,
  end: END,
}, ["sending", "plan", "end"]);
export type RolloutProgress = Of<typeof ROLLOUT_PROGRESS>;

const RESULT_FIELDS = {
  summary: TEXT,
  fault: TEXT,
  exitCode: NUMBER,
  isSignatureRejected: described(FLAG, "True if a host rejected the version's signature. Otherwise missing."),
};

const AUTO_ROLLBACK = objectOf({
  id: NUMBER,
  version: described(TEXT, "The label of the version that most hosts roll back to."),
  end: objectOf(RESULT_FIELDS, ["isSignatureRejected"]),
}, ["end"]);

/**
 * For all other clients, and for other members. Its size does not depend on the number of hosts, so its lists can be
 * cut.
 */
export const ROLLOUT_VIEW = objectOf({
  id: NUMBER,
  name: TEXT,
  version: TEXT,
  label: LABEL,
  by: described(TEXT, "The user name that the client claimed."),
  from: described(TEXT, "The member that leads it."),
  ageMs: described(NUMBER, "The time since it started or, once finished, since it ended."),
  hasLease: FLAG,
  total: described(NUMBER, "The number of targets."),
  done: described(NUMBER, "The number of targets that have a result or were skipped."),
  ...STEP_FIELDS,
  pending: described(NAMES, "The first targets that have not started."),
  end: objectOf({
    ...RESULT_FIELDS,
    isFirst: described(
      FLAG,
      "True if none of the targets that it changes had successfully deployed another version. Otherwise missing.",
    ),
    isRepair: described(
      FLAG,
      "True if the rollout was only a repair: no target's last known good version changed. Otherwise missing.",
    ),
  }, ["isSignatureRejected", "isFirst", "isRepair"]),
  rollback: described(
    oneOf("requested", "automatic"),
    "Only for rollbacks. 'automatic': triggered by a failed rollout.",
  ),
  autoRollback: described(AUTO_ROLLBACK, "The rollback that its failure triggered, if any."),
}, ["label", "sending", "end", "rollback", "autoRollback"]);
export type RolloutView = Of<typeof ROLLOUT_VIEW>;

export const ROLLOUT_STOPPED = objectOf({
  /** The members that stopped a rollout, and the members that killed a run. */
  leaders: NAMES,
  killed: NAMES,
  /** The members that lead a roll-out which has waited for a killed run, and goes on. */
  spared: NAMES,
  silent: NAMES,
  older: NAMES,
});
export type RolloutStopped = Of<typeof ROLLOUT_STOPPED>;
