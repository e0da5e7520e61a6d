/** The problems that `serf doctor` and `GET /v1/findings` report. */
import {
  described,
  FLAG,
  listOf,
  mapOf,
  objectOf,
  type Of,
  oneOf,
  type Schema,
  TEXT,
} from "../base/schema.ts";
import { OUTPUT_LINES } from "../base/guest_view.ts";
import type { SurveyedDeployment } from "./causes/surveyed.ts";
import { type AgentReport, LINK_TEST, TIME } from "../report/report.ts";

/**
 * All finding codes, as documented in docs/reference/findings.md. Never change a code, because monitoring systems may
 * depend on it.
 */
export const FINDING_CODES = [
  "address-taken",
  "address-unreachable",
  "check-failing",
  "check-flapping",
  "clock-wrong",
  "clusters-merged",
  "clusters-separate",
  "connection-rejected",
  "disk-slow",
  "encryption-not-enforced",
  "events-missed",
  "files-exhausted",
  "files-left",
  "files-missing",
  "handler-failed",
  "handler-missing",
  "handler-slow",
  "host-unreachable",
  "inbound-blocked",
  "isolated",
  "join-failed",
  "key-missing",
  "key-wrong",
  "keys-differ",
  "label-wrong",
  "large-packets-dropped",
  "link-blocked",
  "member-failed",
  "member-refused",
  "name-conflict",
  "network-slow",
  "packet-loss",
  "partition",
  "process-ended",
  "process-paused",
  "process-restarts",
  "process-stuck",
  "queries-unanswered",
  "queue-long",
  "rejoin-failed",
  "reload-failed",
  "report-failed",
  "retained-failed",
  "rollout-failed",
  "route-missing",
  "runs-dropped",
  "secret-missing",
  "secret-outdated",
  "secrets-unlisted",
  "server-missing",
  "service-down",
  "service-unreachable",
  "snapshot-failed",
  "start-would-fail",
  "stream-dropped",
  "tcp-inbound-blocked",
  "tcp-outbound-blocked",
  "timings-differ",
  "udp-blocked",
  "udp-inbound-blocked",
  "udp-limited",
  "udp-outbound-blocked",
  "version-unsupported",
  "versions-differ",
  "write-failed",
] as const;
export type FindingCode = typeof FINDING_CODES[number];

const FINDING = objectOf({
  code: described(
    TEXT as Schema<FindingCode>,
    "The code never changes. docs/reference/findings.md explains each one.",
  ),
  severity: oneOf("error", "warning"),
  /** One sentence that names the hosts and addresses. */
  text: TEXT,
  /** The observations that led to the finding, one sentence each. At most 8. */
  evidence: listOf(TEXT),
  /** What to do, in one or two sentences. */
  advice: TEXT,
  /** The names of the members that have the problem. For a host that is not a member, its address. */
  members: listOf(TEXT),
  explanation: described(OUTPUT_LINES, "The output of the failing check's 'explain' command."),
  deployment: described(
    TEXT,
    "The name of the deployment whose run failed or whose new version is at fault.",
  ),
}, ["explanation", "deployment"]);
export type Finding = Of<typeof FINDING>;

/** Documented in docs/reference/findings.md. */
export const REMARK_CODES = [
  "bridge-advertised",
  "config-warning",
  "dns-client-silent",
  "edit-pending",
  "files-rescued",
  "handler-recovered",
  "handler-removed",
  "host-refused",
  "host-restarts",
  "key-readable",
  "name-unknown",
  "port-unused",
  "rollout-refused",
  "run-long",
  "service-reduced",
  "service-removed",
  "service-starting",
  "service-tried",
  "service-undeployed",
  "service-vanished",
  "way-back-lost",
] as const;

/** Something that an operator should know, but not a problem. It does not affect exit codes or metrics. */
const REMARK = objectOf({
  code: described(
    oneOf(...REMARK_CODES),
    "Later versions may add codes.",
  ),
  text: TEXT,
  members: listOf(TEXT),
});
export type Remark = Of<typeof REMARK>;

/**
 * The input to a diagnosis. In every report, `checks` and `heardAtMs` contain only data collected during the diagnosis,
 * with two exceptions: a successful test may be up to a second older, and a failed member's `heardAtMs` may be any time
 * since its failure.
 */
export interface Facts {
  /** The report of the agent that runs the diagnosis. */
  readonly self: AgentReport;
  /** The reports of the other agents that answered. HashiCorp's agents send no reports. */
  readonly others: readonly AgentReport[];
  /** Maps a member's name to the name of a different agent that answers at the member's address. */
  readonly answeredBy: Readonly<Record<string, string>>;
  /** For each member whose last report request failed, the errors since its last answer, oldest first. */
  readonly failedRequests?: Readonly<Record<string, readonly string[]>>;
  /** The queried agents (excluding HashiCorp's) that did not deliver their test results in time. */
  readonly unfinished?: readonly string[];
  /** What all members have deployed. Missing if they were not asked. */
  readonly deployments?: readonly SurveyedDeployment[];
}

export const DIAGNOSIS = objectOf({
  writtenAtMs: TIME,
  /** Errors come first. Empty for a healthy cluster. */
  findings: listOf(FINDING),
  /** `serf doctor -all` shows them as a table. */
  links: described(mapOf(listOf(LINK_TEST)), "The link test results, keyed by the agent that ran the tests."),
  /** Undefined if everything was checked. */
  unchecked: described(TEXT, "What could not be checked, and why."),
  /** Undefined if there are none. A note blames nobody, and does not change the exit code of `serf doctor`. */
  notes: described(listOf(TEXT), "Observations that do not yet amount to a finding."),
  /** Undefined if there are none. */
  drained: described(listOf(TEXT), "The queried members that are drained. Each has an entry in 'notes'."),
  remarks: described(
    listOf(REMARK),
    "Informational messages that do not indicate a problem. Omitted if empty.",
  ),
  services: described(listOf(TEXT), "Up to 16 services that are published with a port. Omitted if empty."),
  isIncomplete: described(
    FLAG,
    "True if the diagnosis timed out before the links were evaluated or all queried agents had reported.",
  ),
  version: described(TEXT, "The version of the program that ran the diagnosis."),
}, ["unchecked", "notes", "drained", "remarks", "services", "isIncomplete"]);
export type Diagnosis = Of<typeof DIAGNOSIS>;
