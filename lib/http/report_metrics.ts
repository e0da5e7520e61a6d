/** Converts an agent's status report to Prometheus metrics. */
import { encryptionOf } from "../report/encryption.ts";
import type { HandlerReport, MemberSummary, Overview } from "../report/report.ts";
import { checkMetrics, deployedMetrics, serviceMetrics } from "./check_metrics.ts";
import { type Labelled, metricsText } from "./metric_text.ts";

/** The maximum number of members with per-member metrics. This limits Prometheus's memory use in a large cluster. */
const MEMBERS_MAX = 100;

const STATUSES = ["alive", "leaving", "left", "failed"] as const;

/**
 * Derives metrics from an agent's report.
 * @param isReady whether `GET /readyz` answers with `ok`.
 * @param commands the configured event handlers. The report only lists handlers that have run, but a counter must
 *   already exist for Prometheus to see its first increment.
 * @returns the metrics in the Prometheus text format.
 */
export function reportMetrics(
  report: Overview,
  isReady: boolean,
  commands: readonly string[] = [],
): string {
  const { healthScore, handlers, members, queues, snapshot, version } = report;
  const statuses = STATUSES.map((status): [string, number] => {
    return [status, members.filter((member) => member.status === status).length];
  });
  const listed = listedMembers(members);
  const idle = commands.filter((command) => !handlers.some((handler) => handler.command === command));
  const byMember = (key: "failures" | "returns" | "refutations"): Labelled => {
    return { by: "member", values: listed.map((member) => [member.name, member[key]]) };
  };
  const byCommand = (valueOf: (handler: HandlerReport) => number): Labelled => {
    const values = handlers.map((handler) => [handler.command, valueOf(handler)] as const);
    return { by: "command", values: [...values, ...idle.map((command) => [command, 0] as const)] };
  };
  return metricsText({
    serf_build_info: ["The version of the program. The value is always 1.", {
      by: "version",
      values: [[version, 1]],
    }],
    serf_ready: [
      "1 if the agent has joined its cluster and sees other members, else 0. /readyz gives the reason.",
      Number(isReady),
    ],
    serf_members: ["The number of members by status.", { by: "status", values: statuses }],
    serf_health_score: ["The health score of this agent (Lifeguard). 0 is healthy.", healthScore],
    serf_encryption: [
      "This agent's encryption state: none (no key), not_enforced (it accepts or sends unencrypted messages) or enforced. The current state has the value 1.",
      encryptionStates(report),
    ],
    serf_queue_messages: ["The number of messages waiting to be sent to other members.", {
      by: "queue",
      values: Object.entries(queues),
    }],
    serf_member_failures_total: [
      `How often a member was declared failed. Only the ${MEMBERS_MAX} least stable members are listed.`,
      byMember("failures"),
    ],
    serf_member_returns_total: ["How often a failed member became alive again.", byMember("returns")],
    serf_member_refutations_total: [
      "How often a member was suspected although it was alive.",
      byMember("refutations"),
    ],
    serf_handler_runs_total: [
      "The number of completed runs of an event handler.",
      byCommand(({ runs }) => runs),
    ],
    serf_handler_failures_total: [
      "The number of failed runs of an event handler.",
      byCommand(({ failures }) => failures),
    ],
    serf_handler_last_failure_timestamp_seconds: [
      "When an event handler last failed, as a Unix timestamp. 0 means never.",
      byCommand(({ failedAtMs }) => failedAtMs / 1_000),
    ],
    serf_handler_waiting_events: [
      "The number of events waiting for an event handler.",
      byCommand(({ waiting }) => waiting),
    ],
    serf_handler_last_duration_seconds: [
      "How long an event handler's last run took.",
      byCommand(({ lastMs }) => lastMs / 1_000),
    ],
    ...checkMetrics(report),
    ...deployedMetrics(report),
    ...serviceMetrics(report),
    serf_snapshot_failed: [
      "1 if the last write of the snapshot file failed, else 0.",
      snapshot === undefined || snapshot.error === "" ? 0 : 1,
    ],
  });
}

/** Returns no values if the state is unknown, which happens when `serf ui` is connected to a HashiCorp agent. */
function encryptionStates(report: Overview): Labelled {
  const actual = encryptionOf(report);
  const states = actual === "unknown" ? [] : ["none", "not_enforced", "enforced"];
  return { by: "state", values: states.map((state) => [state, Number(state === actual)]) };
}

/**
 * Selects the members that get per-member metrics. In a small cluster, all of them do, so that their counters exist
 * before the first failure. In a large cluster, up to {@linkcode MEMBERS_MAX} members with the most failures and
 * refutations do. Names that are not valid Unicode are skipped, because Prometheus rejects them.
 */
function listedMembers(members: readonly MemberSummary[]): MemberSummary[] {
  const trouble = ({ failures, refutations }: MemberSummary) => failures + refutations;
  const isSmall = members.length <= MEMBERS_MAX;
  return members.filter((member) => (isSmall || trouble(member) > 0) && member.name.isWellFormed())
    .sort((a, b) => trouble(b) - trouble(a)).slice(0, MEMBERS_MAX);
}
