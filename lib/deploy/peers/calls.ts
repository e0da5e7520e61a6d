/** Defines the deployment requests that members send each other. See protocol.md D.15. */
import { FLAG, listOf, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { OWN_CAPABILITY } from "../model/capability.ts";
import { EVENT_FIELDS } from "../model/entry.ts";
import { CAUSE } from "../model/failure.ts";
import { FAILED_RUN_FIELDS, RELEASE_END, RUN_FIELDS, RUN_OUTPUT } from "../model/inventory.ts";
import { REPORTED_STEP } from "../model/phases.ts";
import { ROLLOUT_VIEW, VERSION } from "../model/progress.ts";
import {
  GOOD_VERSION,
  INTENT,
  type Intent,
  KNOWN_RELEASE,
  OPTIONAL_RELEASE_FIELDS,
  PAST_RUN,
  RELEASE,
  type Release,
  RELEASE_FIELDS,
  ROLE,
  ROLLBACK_MARK,
} from "../model/release.ts";
import { RELEASE_OUTCOME } from "../model/release_outcome.ts";
import { REVISION, REVISION_FIELD } from "../model/revision.ts";
import type { PeerCalls } from "./peer_calls.ts";

const NAMES = listOf(TEXT);
/** The id of the set of files that belongs to the version. Missing for none. */
const FILES = TEXT;
/** The version of a retained value with the id of its files, if a host knows that it has any. */
const RETAINED_FILES = objectOf({ version: TEXT, files: FILES });
/** Larger replies would not fit into a message. */
export const REPLY_BYTES_MAX = 48_000;
/** The stamp of a roll-out that has no revision yet. It does not change the order of the name. */
export const NO_STAMP = -1;

/** The position of a roll-out among the requests of its name. */
const REQUEST_FIELDS = { revision: REVISION_FIELD, isRelease: FLAG };

/** The roll-out that was requested last among those that have had their turn on a host. */
const TURN = objectOf({ ...REQUEST_FIELDS, version: TEXT, files: FILES, by: TEXT, from: TEXT }, ["files"]);
export type Turn = Of<typeof TURN>;

/** A lease on the wire. leases/lease.ts explains leases, and decodes this form. */
const LEASE = objectOf({
  /** Encodes the kind of the lease and its owner. */
  id: NUMBER,
  name: TEXT,
  version: TEXT,
  by: TEXT,
  /** The leader. */
  from: TEXT,
  claims: NAMES,
  /**
   * Only from a leader of version 1.4.0: claims that no other lease may have. Several leases can reserve the same one.
   */
  reserves: NAMES,
  /** The hosts that are expected to restart now. */
  restarting: NAMES,
  /** How much longer than usual the lease lasts, because the leader itself restarts. */
  awayMs: NUMBER,
  /** False if the leader could start no host with the lease, because none is spare. */
  canStart: FLAG,
  /** True once the leader has started a host with a new version. */
  hasBegun: FLAG,
  files: FILES,
  /** Missing for a rollback, and before the roll-out has its turn. */
  request: objectOf(REQUEST_FIELDS),
}, ["canStart", "hasBegun", "files", "request"]);
export type LeaseMessage = Of<typeof LEASE>;

/** What a member tells a leader about itself, for one name. */
const HOST_FACTS = objectOf({
  capability: NUMBER,
  isTarget: FLAG,
  /** True if it has a handler with `once` for the name. Such a handler does not run in a roll-out. */
  hasOnce: FLAG,
  isFailing: FLAG,
  /** The tags that it has now, and would give up for the run. */
  drained: NAMES,
  /** The stamp of the newest deployment with this name that it knows. */
  lastStamp: NUMBER,
  /** A random number that changes at each restart of its agent. */
  process: NUMBER,
  /** Why one of its checks fails; "" if none does. */
  failure: TEXT,
  /** The services that the run would drain, and those that it would check. Only those that count for the rules. */
  drains: NAMES,
  checks: NAMES,
  /** Only if its last run has failed: the services of that run, also those that have lost their checks. */
  failedServices: NAMES,
  /** The services that a deployment keeps out of DNS for now. */
  held: NAMES,
  /** The services that a running deployment may interrupt. */
  busy: NAMES,
  /** The tags of its checks that count for deployments. */
  tags: mapOf(TEXT),
  isLeaving: FLAG,
  /** True if a handler restarts the agent or the host, and true if it restarts the host. */
  restarts: FLAG,
  reboots: FLAG,
  /** The time for the checks that its handlers ask for; 0 for the default. */
  checkMs: NUMBER,
  /** The version of its last run, if that has succeeded. */
  current: TEXT,
  /** True if a handler without `retained` has not run that version. `-skip-current` does not skip the host then. */
  hasHandlerBehind: FLAG,
  /** Its last successful run with another version than that of the request. */
  previous: VERSION,
  /** True if another roll-out waits for the requested lease, and true if that one could start a host. */
  isWanted: FLAG,
  isWantedToStart: FLAG,
  /** True if the requested lease had expired, and was taken away. It is refused until the leader gives it back. */
  isLost: FLAG,
  /** The lease that conflicts with the requested one. */
  holder: LEASE,
  /** True if a handler for the name has `files`. */
  takesFiles: FLAG,
  /** True if one has `signers`. Missing from members before version 1.9.0. */
  needsSignature: FLAG,
  retained: RETAINED_FILES,
  /** Its good version, and true if the version of the request was taken back on it. */
  good: GOOD_VERSION,
  wasTakenBack: FLAG,
  /** The stamp of the newest release or rollback with this name that it has recorded. */
  releaseStamp: NUMBER,
  lastTurn: TURN,
}, [
  "good",
  "wasTakenBack",
  "releaseStamp",
  "lastTurn",
  "takesFiles",
  "needsSignature",
  "retained",
  "lastStamp",
  "drains",
  "checks",
  "failedServices",
  "tags",
  "reboots",
  "current",
  "hasHandlerBehind",
  "previous",
  "isWantedToStart",
  "holder",
]);
export type HostFacts = Of<typeof HOST_FACTS>;

/** Asks a member for its present state. With {@linkcode NO_STAMP} and without a lease, it changes nothing. */
export const PLAN = {
  kind: "rollout-plan",
  request: objectOf({ name: TEXT, version: TEXT, files: FILES, stamp: NUMBER, lease: LEASE }, [
    "files",
    "lease",
  ]),
  reply: HOST_FACTS,
};

/** What a target tells its leader about a run. */
const RUN_STATE = objectOf({
  step: REPORTED_STEP,
  /** More exact than the step. See phases.ts. */
  phase: TEXT,
  /** Before the end, what the run waits for. */
  failure: TEXT,
  cause: CAUSE,
  /** True if it has failed before its handlers. Missing from members before version 1.7.0. */
  hasNotBegun: FLAG,
  /** True if the cause is a missing or unacceptable signature. Missing from members before version 1.9.0. */
  isSignatureRejected: FLAG,
  output: listOf(TEXT),
  /** What the command `explain` of a failing check has printed. */
  explanation: listOf(TEXT),
  /** True while a run that has failed waits for that command. */
  isExplaining: FLAG,
}, ["phase", "cause", "hasNotBegun", "isSignatureRejected", "explanation", "isExplaining"]);
export type RunState = Of<typeof RUN_STATE>;

/** The time for the checks to pass, the time for which they are then run often, and the time for a restart. */
export const LIMIT_FIELDS = { checkMs: NUMBER, observeMs: NUMBER, restartMs: NUMBER };

/** Why a leader starts a run. A release comes with its record, in case the host has missed {@linkcode RECORD_RELEASE}. */
const INTENT_FIELDS = { intent: INTENT, release: RELEASE };
export type StartIntent = { readonly intent: Intent; readonly release?: Release };

/** Starts the run, unless it has started before. Only the process that has answered {@linkcode PLAN} does so. */
export const START = {
  kind: "rollout-start",
  request: objectOf(
    {
      ...EVENT_FIELDS,
      ...LIMIT_FIELDS,
      ...INTENT_FIELDS,
      process: NUMBER,
      by: TEXT,
      from: TEXT,
      files: FILES,
    },
    ["files", "intent", "release"],
  ),
  reply: RUN_STATE,
};

/** Asks for the state of a run. The revision of the roll-out identifies it. */
export const STATUS = {
  kind: "rollout-status",
  request: objectOf({ stamp: NUMBER, log: NUMBER, number: NUMBER, name: TEXT }),
  reply: RUN_STATE,
};

/** Tells a host whose last run had succeeded with this version that a leader has seen it fail since. Idempotent. */
export const RELAPSE = {
  kind: "rollout-relapse",
  request: objectOf({ name: TEXT, version: TEXT, files: FILES, failure: TEXT }, ["files"]),
  reply: RUN_STATE,
};

/** Lets a host run its checks often for a further time, because its observation was postponed. */
export const OBSERVE = {
  kind: "rollout-observe",
  request: objectOf({ name: TEXT, forMs: NUMBER }),
  reply: objectOf({}),
};

/** Tells the leader to ask for the status now. If it is lost, the leader asks a little later. */
export const RUN_ENDED = {
  kind: "rollout-ended",
  request: objectOf({ name: TEXT, member: TEXT }),
  reply: objectOf({}),
};

/** Tells a host that already has this payload to count it as the roll-out's. It then does not catch up with it. */
export const MARK_CURRENT = {
  kind: "rollout-adopt",
  request: objectOf({ ...EVENT_FIELDS, files: FILES }, ["files"]),
  reply: objectOf({ isAdopted: FLAG }),
};

/** Gives a lease back, or leaves its queue. */
export const RETURN_LEASE = {
  kind: "rollout-release",
  request: objectOf({ id: NUMBER }),
  reply: objectOf({}),
};

/**
 * Asks a leader for the view of a roll-out. `id` can also be that of a lease. `known` is the number of results that the
 * caller has.
 */
export const WATCH = {
  kind: "rollout-watch",
  request: objectOf({ id: NUMBER, known: NUMBER }),
  reply: objectOf({ view: ROLLOUT_VIEW }, ["view"]),
};

/**
 * Stops the roll-outs with this name that the member leads.
 * - With `sparesWaiting`, a roll-out goes on if one of its hosts waits for an earlier run. The reply has its stamp in
 * `spared`.
 * - With `kill`, the member also ends its own runs, except those whose stamps are in the request's `spared`.
 * - With `targets`, only roll-outs with one of these targets stop. Members before version 1.6.0 stop all.
 * - `away` lists the absent leaders whose leases the member has ended.
 */
export const STOP = {
  kind: "rollout-stop",
  request: objectOf({
    name: TEXT,
    kill: FLAG,
    by: TEXT,
    from: TEXT,
    sparesWaiting: FLAG,
    spared: listOf(NUMBER),
    targets: NAMES,
  }, ["targets"]),
  reply: objectOf({
    capability: NUMBER,
    isKnown: FLAG,
    hasStopped: FLAG,
    hasKilled: FLAG,
    spared: listOf(NUMBER),
    away: NAMES,
  }),
};

/** A roll-out that has started a host. `isTarget` is true if the member that tells of it was one of its targets. */
const HEARD_ROLLOUT = objectOf({
  version: TEXT,
  by: TEXT,
  from: TEXT,
  stamp: NUMBER,
  ageMs: NUMBER,
  isTarget: FLAG,
  files: FILES,
}, ["files"]);
export type HeardRollout = Of<typeof HEARD_ROLLOUT>;

/** The three last fields do not come from members before version 1.6.0. */
const HOST_RUN = objectOf({
  ...RUN_FIELDS,
  /** Only with all runs. */
  isTakenBack: FLAG,
  intent: INTENT,
  /** If the run has returned the host to an earlier version: the release of that version. */
  restored: objectOf({ by: TEXT, from: TEXT, ageMs: NUMBER }),
}, ["version", "payload", "files", "failedAgeMs", "hasNotBegun", "isTakenBack", "intent", "restored"]);
export type HostRun = Of<typeof HOST_RUN>;

const HOST_RUNS = objectOf({
  name: TEXT,
  /** True if a handler with `retained` matches. */
  hasRetained: FLAG,
  /** The newest first. */
  runs: listOf(HOST_RUN),
  retained: RETAINED_FILES,
  /** Only with all runs: the ids of their sets that the host still has. Missing from members before version 1.9.0. */
  storedSets: listOf(FILES),
}, ["retained", "storedSets"]);
export type HostRuns = Of<typeof HOST_RUNS>;

/** The last release of a name, as one member knows it. */
const TOLD_RELEASE = objectOf({
  name: TEXT,
  ...RELEASE_FIELDS,
  ageMs: NUMBER,
  /** True if a rollback has marked it on this host, and true if the host has it without a mark. */
  isTakenBack: FLAG,
  isInUse: FLAG,
  /** Only from its leader. */
  end: RELEASE_END,
  failedRun: objectOf(FAILED_RUN_FIELDS),
}, [...OPTIONAL_RELEASE_FIELDS, "end", "failedRun"]);
export type ToldRelease = Of<typeof TOLD_RELEASE>;

/**
 * Asks for the last run of each name, or of one. `detail` asks for all runs of that name, or for the output of the
 * last. A reply with all runs also has `heard`. `isKnown` is for version 1.4.0, which reads no capability. Only a request
 * with `withNotBegun` gets runs with `hasNotBegun`, because version 1.5.0 would take them for begun.
 */
export const RUNS = {
  kind: "deployed",
  request: objectOf({ name: TEXT, detail: oneOf("history", "output", ""), withNotBegun: FLAG }, [
    "withNotBegun",
  ]),
  reply: objectOf({
    capability: NUMBER,
    isKnown: FLAG,
    isCut: FLAG,
    names: listOf(HOST_RUNS),
    rollouts: listOf(ROLLOUT_VIEW),
    output: TEXT,
    heard: listOf(HEARD_ROLLOUT),
    /** Missing from members before version 1.6.0. */
    releases: listOf(TOLD_RELEASE),
    /** With `output`: an earlier run, which has failed with the last release and was taken back. */
    takenBack: RUN_OUTPUT,
  }, ["releases", "takenBack"]),
};
export type RunsReply = Of<typeof RUNS.reply>;

/** Tells a member of a release, and of its part in it. Idempotent. */
export const RECORD_RELEASE = {
  kind: "release-record",
  request: objectOf({ name: TEXT, release: RELEASE, role: ROLE }),
  reply: objectOf({}),
};

/**
 * Tells a target what a rollback takes back, before the rollback starts a host. Other members get a mark without
 * versions, which tells only its revision. Idempotent.
 */
export const MARK_RUNS = {
  kind: "release-take-back",
  request: objectOf({ name: TEXT, mark: ROLLBACK_MARK }),
  reply: objectOf({}),
};

/** Tells a member how a roll-out has ended, or what a rollback takes back. Idempotent. */
export const RECORD_OUTCOME = {
  kind: "release-outcome",
  request: objectOf({ name: TEXT, outcome: RELEASE_OUTCOME }),
  reply: objectOf({}),
};

/** Asks for all that a rollback needs to know about a name. rollback/history.ts describes the fields. */
export const HISTORY = {
  kind: "release-history",
  request: objectOf({ name: TEXT }),
  reply: objectOf({
    runs: listOf(PAST_RUN),
    releases: listOf(KNOWN_RELEASE),
    outcomes: listOf(RELEASE_OUTCOME),
    heard: listOf(HEARD_ROLLOUT),
    running: listOf(REVISION),
    hasRetained: FLAG,
    isCurrent: FLAG,
    wasSkipped: FLAG,
    isSaved: FLAG,
  }),
};

/** Asks for a recorded payload that is too long for a list of runs. */
export const PAYLOAD = {
  kind: "deployed-payload",
  request: objectOf({ name: TEXT, version: TEXT }),
  reply: objectOf({ payload: TEXT }, ["payload"]),
};

/** The fields by which each answer to a survey says that this member keeps records. */
export const KNOWN = { capability: OWN_CAPABILITY, isKnown: true };

/** For a member of the library, which deploys nothing. Without these answers, it would count as too old. */
export function answerWithoutHandlers(calls: PeerCalls): void {
  calls.serve(RUNS, () => ({ ...KNOWN, isCut: false, names: [], rollouts: [], output: "", heard: [] }));
  calls.serve(STOP, () => ({ ...KNOWN, hasStopped: false, hasKilled: false, spared: [], away: [] }));
}
