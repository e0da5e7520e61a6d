/** Prometheus metrics for the agent's health checks and deployments, and for the cluster's services. */
import { COPY_STATES } from "../base/service_copy.ts";
import type { Overview } from "../report/report.ts";
import type { ServiceCheck } from "../report/service_checks.ts";
import { countCopies, type FailedRuns, failedRunsOf } from "../report/services.ts";
import type { Labelled, Metrics } from "./metric_text.ts";

/** The maximum number of services to export metrics for. A limit is needed because other members choose the names. */
const SERVICES_MAX = 256;

/** Builds the metrics for service copies and failed runs from gossip. Each is omitted if it has no values. */
export function serviceMetrics(report: Overview): Metrics {
  return {
    ...copyMetrics([...countCopies(report)].slice(0, SERVICES_MAX)),
    ...failedRunMetrics(failedRunsOf(report.members).slice(0, SERVICES_MAX)),
    ...report.failedOmitted !== undefined && {
      serf_omitted_failed_members: [
        "The number of failed members that only other agents list, and whose copies are not counted.",
        report.failedOmitted,
      ],
    },
  };
}

function failedRunMetrics(failedRuns: readonly FailedRuns[]): Metrics {
  const values = failedRuns.map(({ name, members }) => [name.toWellFormed(), members.length] as const);
  const about = "The number of live members on which the last run of a retained event failed.";
  return values.length === 0 ? {} : { serf_retained_failed_members: [about, { by: "name", values }] };
}

function copyMetrics(services: readonly [string, ReadonlyMap<string, number>][]): Metrics {
  const values = services.flatMap(([name, counts]) =>
    [...COPY_STATES, "down"].map((state) => [[name.toWellFormed(), state], counts.get(state) ?? 0] as const)
  );
  const about = "The number of copies of a service in the cluster, by state.";
  return services.length === 0 ? {} : { serf_service_copies: [about, { by: ["service", "state"], values }] };
}

/** The metric is omitted if nothing has been deployed on this host. */
export function deployedMetrics({ deployed = [] }: Overview): Metrics {
  const values = deployed.map(({ name, version = "", state }) =>
    [[name.toWellFormed(), version, state], 1] as const
  );
  const about = "The version and state of each event's last deployment on this host. The value is always 1.";
  return values.length === 0
    ? {}
    : { serf_deployed_info: [about, { by: ["name", "version", "state"], values }] };
}

/** An agent without checks has none of these metrics. */
export function checkMetrics({ serviceChecks = [], drainedAtMs }: Overview): Metrics {
  if (serviceChecks.length === 0) return {};
  // Prometheus accepts only valid Unicode.
  const byCheck = (valueOf: (check: ServiceCheck) => number): Labelled => {
    return { by: "check", values: serviceChecks.map((check) => [check.name.toWellFormed(), valueOf(check)]) };
  };
  const failing = serviceChecks.filter(({ status }) => status === "failing");
  return {
    serf_check_failing: [
      "1 while a health check is failing, else 0.",
      byCheck(({ status }) => Number(status === "failing")),
    ],
    serf_check_excused: [
      "1 if a health check is allowed to fail (it has may_fail, is drained or is starting), else 0.",
      byCheck(({ isExcused = false }) => Number(isExcused)),
    ],
    serf_check_failure_info: ["Why a health check is failing. The value is always 1.", {
      by: ["check", "cause"],
      values: failing.map(({ name, reason }) => [[name.toWellFormed(), causeOf(reason)], 1]),
    }],
    serf_check_last_change_timestamp_seconds: [
      "When a health check last changed state, as a Unix timestamp.",
      byCheck(({ sinceMs }) => sinceMs / 1_000),
    ],
    serf_check_runs_total: ["The number of health check runs.", byCheck(({ runs }) => runs)],
    serf_check_failures_total: [
      "The number of failed health check runs.",
      byCheck(({ failures }) => failures),
    ],
    serf_drained: ["1 from 'serf drain' until 'serf drain -off', else 0.", Number(drainedAtMs !== undefined)],
  };
}

/**
 * Shortens a reason such as `exit status 3: no room` to its first part, and `dial tcp ...: connection refused` to its
 * last. The rest can vary from run to run, and each distinct label would create a new time series.
 */
function causeOf(reason: string): string {
  return reason.split(": ").at(reason.startsWith("dial ") ? -1 : 0)!.toWellFormed();
}
