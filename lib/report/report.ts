/**
 * Defines an agent's report: what the agent knows about itself and its cluster. The `report` RPC command and
 * `GET /v1/report` return it as JSON. Other agents receive a shortened version.
 */
import { described, FLAG, listOf, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../base/schema.ts";
import { DEPLOYMENT_FIELDS } from "./deployments.ts";
import { LOSS } from "./loss_report.ts";
import { CLOSED_COPY, DRAIN, SERVICE_CHECK, SERVICE_COPY } from "./service_checks.ts";
import { SETUP_FIELDS } from "./setup_report.ts";
import { FAILED_WRITE, SLOW_WRITE } from "./slow_write.ts";
import { STORM } from "./traffic.ts";
import { FAILURE, OUTPUT } from "../base/guest_view.ts";
import { NEXT_START } from "./next_start.ts";
import { REFUSAL_REASONS } from "../base/member_observer.ts";

export const TIME = described(NUMBER, "Milliseconds since the Unix epoch. 0 means never.");
const MS = described(NUMBER, "Milliseconds.");
const ADDRESS = described(TEXT, "Such as '10.0.0.5:7946'.");

const TIMINGS = objectOf({
  probeIntervalMs: MS,
  suspicionMult: NUMBER,
  gossipIntervalMs: MS,
  gossipNodes: NUMBER,
});

/** A member that suspected another member. */
const ACCUSER = objectOf({ name: TEXT, atMs: TIME });

/** A member, as the reporting agent sees it. */
export const MEMBER = objectOf({
  name: TEXT,
  /** The advertised address. */
  address: ADDRESS,
  seenFrom: described(
    TEXT,
    "The source address of its last ping, or '' if that is its advertised address.",
  ),
  status: oneOf("alive", "leaving", "left", "failed", "none"),
  /** When the status last changed. */
  statusAtMs: TIME,
  reason: described(
    TEXT,
    "What this agent saw when the status changed, as human-readable text. Omitted if the member announced its status itself.",
  ),
  tags: mapOf(TEXT),
  copies: described(listOf(SERVICE_COPY), "The copies of its services. Omitted if it cannot report them."),
  copiesAtLeave: described(
    mapOf(NUMBER),
    "For each of its services, how many copies the cluster had just before it left. Only for a member that has left.",
  ),
  failedRuns: described(
    listOf(TEXT),
    "The retained events whose last run failed on this member. If the names do not fit into a gossip message, the list contains one empty string. Omitted if no run has failed.",
  ),
  /** The version of the Serf protocol that the member uses. */
  protocol: NUMBER,
  version: described(TEXT, "Its Serf version; '' while unknown, as for HashiCorp's agents."),
  failures: described(NUMBER, "How often it was declared failed."),
  returns: described(NUMBER, "How often it became alive again."),
  refutations: described(NUMBER, "How often it refuted a suspicion."),
  returnedAtMs: described(
    listOf(TIME),
    "The times of its last 16 recoveries, newest first.",
  ),
  /** The last members that suspected this member, the newest first. At most 4. */
  accusers: listOf(ACCUSER),
  /** Missing before the first ack over UDP. */
  roundTripMs: described(NUMBER, "The round-trip time of recent pings in milliseconds."),
  /** The longest round-trip time. Missing before the first ack over UDP. */
  roundTripMaxMs: MS,
  heardAtMs: described(NUMBER, "When its last ping arrived."),
  udpFailedAtMs: described(NUMBER, "When the last probe over UDP failed."),
  tcpFailedAtMs: described(NUMBER, "When the last probe over TCP failed."),
  /** The error of the last failed probe over TCP. */
  tcpError: TEXT,
}, ["reason", "copies", "copiesAtLeave", "failedRuns", "returnedAtMs", "roundTripMs", "roundTripMaxMs"]);

/** What an agent tells its peers about a failed member that they may never have heard of. */
const FAILED_MEMBER = objectOf({
  name: TEXT,
  address: ADDRESS,
  statusAtMs: TIME,
  tags: mapOf(TEXT),
  copies: listOf(SERVICE_COPY),
  protocol: NUMBER,
}, ["copies"]);

/** The result of pinging another member over TCP, and over UDP with several packet sizes. */
export const LINK_TEST = objectOf({
  to: described(TEXT, "The name of the member."),
  /** The address to which the pings went. */
  address: ADDRESS,
  atMs: TIME,
  udpMs: described(NUMBER, "The round-trip time over UDP. Omitted when no ping was answered."),
  udpBytes: described(NUMBER, "The largest UDP payload that was answered."),
  udpBytesMax: described(NUMBER, "The largest UDP payload that was sent."),
  udpError: described(
    TEXT,
    "Why the agent's own host refused to send the UDP pings. Omitted if any was sent.",
  ),
  tcpMs: described(
    NUMBER,
    "The time of a ping over TCP, including the time to connect. Omitted when no ping was answered.",
  ),
  /** Why the last ping over TCP failed; "" when one was answered. */
  tcpError: TEXT,
}, ["udpMs", "udpError", "tcpMs"]);

/** The pings that the regular probes have sent to one member in the last 3 minutes. Each number is an age in seconds. */
const PINGS = objectOf({ to: TEXT, answeredAgoS: listOf(NUMBER), lostAgoS: listOf(NUMBER) });

/** The maximum number of pauses in a report. */
export const STANDSTILLS_MAX = 16;
/** The doctor reports pauses up to this age. */
export const STANDSTILL_MEMORY_MS = 600_000;

/** A period when the process was suspended or starved of CPU time. `atMs` is when the period ended. */
const STANDSTILL = objectOf({ atMs: TIME, lengthMs: MS });

/** A sender whose packets cannot be decrypted with any key in the keyring. */
const UNDECRYPTABLE_SENDER = objectOf({
  address: ADDRESS,
  /** True if the sender certainly uses no encryption. False if it probably uses a wrong key. */
  isUnencrypted: FLAG,
  packets: NUMBER,
  atMs: TIME,
});

/** Records that the agent deliberately rejected a member, or a sender's messages. */
const REFUSAL = objectOf({
  reason: oneOf(...REFUSAL_REASONS),
  host: described(TEXT, "The IP address of the sender, or the one that the refused member advertises."),
  member: described(TEXT, "The name of the refused member; '' for messages."),
  count: NUMBER,
  atMs: TIME,
});

/** The negated values of the options `encrypt_verify_incoming` and `encrypt_verify_outgoing`. */
const ENCRYPTION = objectOf({ acceptsUnencrypted: FLAG, sendsUnencrypted: FLAG });

/** A name that two hosts use, with their addresses. */
const NAME_CONFLICT = objectOf({ name: TEXT, addresses: listOf(ADDRESS), atMs: TIME });

const HANDLER_FAILURE = objectOf({ event: TEXT, error: FAILURE, atMs: TIME });

/** How often an event handler has run, and with which results. */
const HANDLER = objectOf({
  /**
   * The command of the handler without its arguments, such as `deploy.sh`. Arguments can contain secrets, and in a
   * cluster without a key, every host can request a report.
   */
  command: TEXT,
  /** The number of completed runs, and the number of failed runs. */
  runs: NUMBER,
  failures: NUMBER,
  runningSinceMs: described(NUMBER, "The start of the oldest current run; 0 if the handler is not running."),
  waiting: described(NUMBER, "How many events are waiting for it."),
  /** When the handler last ended. */
  endedAtMs: TIME,
  /** The duration of the handler's last run, and of its longest run. */
  lastMs: MS,
  longestMs: MS,
  /** "" if no run failed. */
  error: described(FAILURE, "The result of the last failed run, such as 'exit status 3'."),
  failedAtMs: TIME,
  /** Undefined if no run failed, or if it printed nothing. At most 200 characters, without the handler's arguments. */
  lastLine: described(OUTPUT, "The last line that the last failed run printed."),
  isDeployment: described(FLAG, "True if the oldest current run belongs to a rollout or a catch-up."),
  wasDeployment: described(FLAG, "True if the last completed run belonged to a rollout or a catch-up."),
  event: described(
    TEXT,
    "The event of the oldest current run, or else of the last run, such as 'user:deploy'.",
  ),
  failedEvent: described(TEXT, "The event of the last failed run."),
  unresolved: described(
    HANDLER_FAILURE,
    "The last failure after which no run for the same event has succeeded.",
  ),
}, ["lastLine", "isDeployment", "wasDeployment", "event", "failedEvent", "unresolved"]);

/** The agent reports this `error` if the file at the snapshot path is not a snapshot. It does not use that file. */
export const NOT_A_SNAPSHOT = "the file contains something else";

/** The state of the snapshot file. `error` is why the last write failed; "" if it succeeded. */
const SNAPSHOT = objectOf({ path: TEXT, error: TEXT, failedAtMs: TIME });

const JOIN_FAULT = objectOf({
  /** The first 8 addresses of the join, as the user wrote them. */
  addresses: listOf(TEXT),
  /** Why the join failed; `no answer yet` while its first attempt is running. */
  error: TEXT,
  atMs: TIME,
});

export const MISSING_NAMES_MAX = 16;

const REJOIN_FAULT = objectOf({
  members: described(listOf(TEXT), `The names of up to ${MISSING_NAMES_MAX} of the members.`),
  count: NUMBER,
  /** Why the latest attempt failed; `no answer yet` while the first attempt is running. */
  error: TEXT,
});

const JOIN = objectOf({ addresses: listOf(TEXT), atMs: TIME });

const RELOAD = objectOf({
  atMs: TIME,
  keys: described(listOf(TEXT), "The options that the reload changed."),
});

export const REPORT = objectOf({
  name: TEXT,
  /** The address that the agent advertises to other members. */
  address: ADDRESS,
  cluster: described(TEXT, "The name of its cluster on its host. Omitted for the default cluster."),
  /** The version of the agent, such as `2.0.0`. "" for a HashiCorp agent. */
  version: TEXT,
  startedAtMs: TIME,
  writtenAtMs: TIME,
  /** Newest first, at most 16 entries. Available only if the agent keeps its history in a file. */
  restartedAtMs: described(
    listOf(TIME),
    "When it restarted after an unexpected exit, within the last hour.",
  ),
  /** From 0 to 7. */
  healthScore: described(NUMBER, "0 is healthy."),
  /** 0 if it is unknown. */
  probeTimeoutMs: described(NUMBER, "The probe timeout. A round trip should be shorter."),
  timings: described(TIMINGS, "The other timings. Omitted for a HashiCorp agent."),
  aliveCount: described(NUMBER, "The number of members that it considers alive, itself included."),
  /** Empty without encryption. */
  keys: described(listOf(TEXT), "Fingerprints of the encryption keys, the primary key first."),
  /** Undefined without a key, and for a HashiCorp agent. */
  encryption: described(ENCRYPTION, "Encryption is enforced if both fields are false."),
  /** This list and the next two have at most 16 entries each, the newest first. */
  standstills: described(listOf(STANDSTILL), "Periods in which the process did not run."),
  undecryptable: described(listOf(UNDECRYPTABLE_SENDER), "Senders of packets that no key decrypts."),
  nameConflicts: described(listOf(NAME_CONFLICT), "Names that two hosts use at once."),
  refusals: described(
    listOf(REFUSAL),
    "The last 16 senders and members that it has refused. Omitted if empty.",
  ),
  queues: described(mapOf(NUMBER), "The number of messages waiting to be sent, by queue."),
  /** Undefined if there is none. */
  storms: described(listOf(STORM), "Message kinds that recently arrived 1000 or more times."),
  /** Undefined if there are none. */
  losses: described(
    listOf(LOSS),
    "Missed or dropped events, reported for an hour after the last loss of that kind.",
  ),
  /** The event handlers that have run at least once. */
  handlers: listOf(HANDLER),
  ...DEPLOYMENT_FIELDS,
  /** Undefined if the agent never had any. A report for another agent has only failing or flapping checks. */
  serviceChecks: described(listOf(SERVICE_CHECK), "The health checks from the 'checks' option."),
  drainedAtMs: described(
    NUMBER,
    "When 'serf drain' removed the health check tags. Omitted unless drained.",
  ),
  drains: described(
    listOf(DRAIN),
    "The drains of individual services and copies. Omitted if there are none.",
  ),
  isHeld: described(FLAG, "True while a rollout or a catch-up has drained services. Omitted otherwise."),
  /** Undefined if the agent has no snapshot file. */
  snapshot: SNAPSHOT,
  /** Undefined if there was none. */
  slowWrites: described(listOf(SLOW_WRITE), "For each file, the last write that took 3 s or more."),
  failedWrites: described(listOf(FAILED_WRITE), "The files whose last write failed. Omitted if empty."),
  /** This field and the next are present only for a few seconds after a diagnosis requests them. */
  nextStart: described(NEXT_START, "What a restart would do."),
  closedCopies: described(
    listOf(CLOSED_COPY),
    "Passing copies that refuse connections at the published address.",
  ),
  ...SETUP_FIELDS,
  isKeyReadable: described(
    FLAG,
    "True if every user of the host can get the key from the agent. Omitted otherwise.",
  ),
  bootedAtMs: described(NUMBER, "When the host booted. Present only while a check is failing."),
  lastReload: described(RELOAD, "The last reload that changed something. Omitted if there was none."),
  /** The reason is not reported, because it can quote a secret from the configuration. */
  reloadFailedAtMs: described(
    NUMBER,
    "When the last reload failed. Omitted if it succeeded, or if there was none.",
  ),
  /** Also defined while a join is running, until a member joins. */
  joinFault: described(
    JOIN_FAULT,
    "The last join, if it contacted no member and no member has joined this agent since.",
  ),
  unlistedPartners: described(
    listOf(TEXT),
    "The hosts of this agent's services that it knew before it restarted, and has not heard of since.",
  ),
  rejoinFault: described(
    REJOIN_FAULT,
    "The members in its snapshot that the agent cannot reach. Present only while it is alone and still trying.",
  ),
  joined: described(JOIN, "The last join that contacted a member."),
  /**
   * All members, including the agent's own node. Exception: a report for another agent has only the members that are
   * listed in `checks`.
   */
  members: listOf(MEMBER),
  failedElsewhere: described(
    listOf(MEMBER),
    "Members that this agent doesn't list, but that other members list as failed. Omitted if empty.",
  ),
  failedMembers: described(
    listOf(FAILED_MEMBER),
    "Only in a report for another agent: the members that have been listed as failed for longest. Omitted if empty.",
  ),
  failedOmitted: described(
    NUMBER,
    "How many more failed members did not fit into the lists that agents exchange. Omitted if none.",
  ),
  /** The results of the last pings to other members, one for each pinged member. At most 128. */
  checks: listOf(LINK_TEST),
  pendingMs: described(
    NUMBER,
    "Only in a report for another agent: the age of the oldest unfinished test that a diagnosis has requested.",
  ),
  /** Undefined for a HashiCorp agent. At most 256 pings. */
  pings: described(listOf(PINGS), "Which pings of the last 3 minutes were answered, by member."),
}, [
  "cluster",
  "restartedAtMs",
  "timings",
  "encryption",
  "refusals",
  "serviceChecks",
  "drainedAtMs",
  "drains",
  "isHeld",
  ...Object.keys(DEPLOYMENT_FIELDS) as (keyof typeof DEPLOYMENT_FIELDS)[],
  "snapshot",
  "slowWrites",
  "failedWrites",
  "nextStart",
  "closedCopies",
  ...Object.keys(SETUP_FIELDS) as (keyof typeof SETUP_FIELDS)[],
  "isKeyReadable",
  "storms",
  "losses",
  "bootedAtMs",
  "lastReload",
  "reloadFailedAtMs",
  "joinFault",
  "unlistedPartners",
  "rejoinFault",
  "joined",
  "failedElsewhere",
  "failedMembers",
  "failedOmitted",
  "pendingMs",
  "pings",
]);

export type AgentReport = Of<typeof REPORT>;
export type MemberReport = Of<typeof MEMBER>;
export type FailedMember = Of<typeof FAILED_MEMBER>;
export type LinkTest = Of<typeof LINK_TEST>;
export type PingReport = Of<typeof PINGS>;
export type Accuser = Of<typeof ACCUSER>;
export type Standstill = Of<typeof STANDSTILL>;
export type UndecryptableSender = Of<typeof UNDECRYPTABLE_SENDER>;
export type Refusal = Of<typeof REFUSAL>;
export type NameConflict = Of<typeof NAME_CONFLICT>;
export type HandlerReport = Of<typeof HANDLER>;
export type Join = Of<typeof JOIN>;
export type JoinFault = Of<typeof JOIN_FAULT>;
export type RejoinFault = Of<typeof REJOIN_FAULT>;

/** What metrics and the list of services need to know about a member. It takes a fraction of the time to build. */
export type MemberSummary =
  & Pick<MemberReport, "name" | "address" | "status" | "failures" | "returns" | "refutations">
  & {
    /** May be 0 unless the member has left. */
    readonly statusAtMs: number;
    readonly copies?: MemberReport["copies"] | undefined;
    readonly failedRuns?: MemberReport["failedRuns"] | undefined;
    /** Has at least the tags of the requested services that are not among `copies`. */
    readonly tags: MemberReport["tags"];
  };

/** A report that has only a summary of each member. */
export type Overview = Omit<AgentReport, "members"> & { readonly members: readonly MemberSummary[] };
