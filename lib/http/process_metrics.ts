/**
 * Prometheus metrics for the agent itself: counters, diagnostic findings, restarts, open files, memory and CPU time.
 */
import type { Agent } from "../agent/agent.ts";
import { EVENT_KINDS } from "../handlers/event_filter.ts";
import type { DnsCounters } from "../dns/dns_server.ts";
import type { OpenFiles, Platform } from "../platform/platform.ts";
import { lossMetrics } from "./loss_metrics.ts";
import { type Metrics, metricsText } from "./metric_text.ts";
import { transferMetrics } from "./transfer_metrics.ts";

const EVENT_TYPES = EVENT_KINDS.filter((kind) => kind !== "*");

/**
 * How long a diagnosis is reported before its findings count as stale. If scheduled diagnoses are further apart than
 * this, each is reported until the next one.
 */
const DIAGNOSIS_MS_MAX = 10 * 60_000;
/** Extra time allowed for a scheduled diagnosis to finish. */
const DIAGNOSIS_SLACK_MS = 60_000;
const HOUR_MS = 3_600_000;

/** @returns a function that renders the current values in the Prometheus text format. */
export function processMetrics(agent: Agent, platform: Platform, dns?: DnsCounters): () => Promise<string> {
  const startedAtMs = agent.reporter.startedAtMs;
  const events = new Map(EVENT_TYPES.map((type) => [type, 0]));
  agent.onEvent(({ type }) => events.set(type, events.get(type)! + 1));
  return async () =>
    metricsText({
      serf_events_total: ["The number of events that the agent delivered to its handlers.", {
        by: "type",
        values: events,
      }],
      serf_user_events_sent_total: [
        "User events that this agent sent: direct, relayed, gossiped or announced.",
        {
          by: "route",
          values: Object.entries(agent.serf.events.sentByRoute),
        },
      ],
      ...lossMetrics(agent.losses),
      ...trafficMetrics(agent),
      ...transferMetrics(agent.deployments.files.sets),
      ...detectorMetrics(agent),
      ...findingMetrics(agent, platform.clock.wallMs()),
      ...runMetrics(agent),
      ...dnsMetrics(dns),
      ...fileMetrics(await platform.openFiles()),
      process_cpu_seconds_total: [
        "Total user and system CPU time used by the agent.",
        platform.cpuTimeMs() / 1_000,
      ],
      process_resident_memory_bytes: [
        "The resident memory of the agent.",
        platform.memoryUsage().residentBytes,
      ],
      process_start_time_seconds: ["When the agent started, as a Unix timestamp.", startedAtMs / 1_000],
    });
}

function trafficMetrics({ serf, transport }: Agent): Metrics {
  const { counters } = serf.memberlist;
  const sockets = transport.counters;
  const damaged = counters.badChecksums + counters.truncated + counters.malformed + serf.counters.malformed;
  return {
    serf_udp_received_packets_total: ["Received UDP packets.", counters.packetsReceived],
    serf_udp_received_bytes_total: ["Bytes in received UDP packets.", counters.bytesReceived],
    serf_udp_sent_packets_total: ["Sent UDP packets.", counters.packetsSent],
    serf_udp_sent_bytes_total: ["Bytes in sent UDP packets.", counters.bytesSent],
    serf_udp_send_errors_total: [
      "UDP packets that the system did not send.",
      counters.sendsRefused + sockets.packetsDropped + sockets.packetErrors,
    ],
    serf_tcp_accepted_streams_total: ["Accepted TCP connections.", sockets.streamsAccepted],
    serf_tcp_stream_errors_total: [
      "Accepted TCP connections that were refused because of a limit, or ended without a valid request.",
      sockets.streamsRefused + sockets.streamsFailed + counters.streamsFailed,
    ],
    serf_refused_messages_total: ["Received packets and TCP requests that were dropped, by reason.", {
      by: "reason",
      values: [
        ["wrong_key", counters.undecryptable],
        ["wrong_label", counters.labelMismatches],
        ["damaged", damaged],
        ["unknown_type", counters.unsupported + serf.counters.unknown],
        ["over_limit", counters.overLimit],
        ["stray_ping", counters.strayPings],
        ["lamport_time", serf.counters.refusedTimes],
      ],
    }],
  };
}

function detectorMetrics({ serf: { memberlist: { counters } } }: Agent): Metrics {
  return {
    serf_round_trip_seconds: [
      "The round-trip times of pings that were answered over UDP.",
      counters.roundTripMs,
    ],
    serf_probes_total: ["Probes of other members.", counters.probes],
    serf_probe_failures_total: ["Probes without an answer.", counters.probesFailed],
    serf_refutations_total: [
      "How many times this agent refuted a suspicion that it had failed.",
      counters.refutes,
    ],
    serf_push_pulls_total: ["Full state syncs (push/pull) with other members.", counters.pushPulls],
    serf_push_pull_failures_total: ["Failed full state syncs.", counters.pushPullsFailed],
    serf_name_conflicts_total: [
      "Messages that gave a different address for a known member.",
      counters.conflicts,
    ],
  };
}

function findingMetrics({ config: { diagnosisIntervalMs }, lastDiagnosis }: Agent, wallMs: number): Metrics {
  const { writtenAtMs = 0, findings = [] } = lastDiagnosis ?? {};
  const ageMsMax = Math.max(DIAGNOSIS_MS_MAX, diagnosisIntervalMs + DIAGNOSIS_SLACK_MS);
  const recent = wallMs - writtenAtMs <= ageMsMax ? findings : [];
  const groups = Map.groupBy(recent, ({ code, severity }) => `${code} ${severity}`);
  return {
    serf_findings: [
      "Problems found by this agent's last diagnosis. They are shown for 10 minutes, or until the next " +
      "scheduled diagnosis (diagnosis_interval) is due.",
      {
        by: ["code", "severity"],
        values: groups.entries().map(([key, { length }]) => [key.split(" "), length]),
      },
    ],
    serf_last_diagnosis_timestamp_seconds: [
      "When this agent last ran a diagnosis, as a Unix timestamp. 0 means never.",
      writtenAtMs / 1_000,
    ],
    serf_diagnosis_interval_seconds: [
      "The diagnosis_interval option. 0 means that automatic diagnosis is off.",
      diagnosisIntervalMs / 1_000,
    ],
  };
}

function runMetrics({ history, reporter }: Agent): Metrics {
  return {
    serf_pause_seconds: [
      "Periods of half a second or more in which the process did not run: it was stopped, or got no CPU time.",
      reporter.pauseMs,
    ],
    serf_restarts_last_hour: [
      "The number of agent restarts in the last hour. Always 0 unless history_path is set.",
      history.restartsIn(HOUR_MS),
    ],
  };
}

function dnsMetrics(dns: DnsCounters | undefined): Metrics {
  return dns === undefined ? {} : {
    serf_dns_replies_total: ["DNS replies, by response code.", {
      by: "code",
      values: dns.replies,
    }],
    serf_dns_truncated_replies_total: ["DNS replies truncated because not all records fit.", dns.truncated],
    serf_dns_rate_limited_replies_total: [
      "DNS replies that were truncated because of the rate limit.",
      dns.rateLimited,
    ],
    serf_dns_dropped_total: ["Datagrams and connections that the DNS server dropped, by reason.", {
      by: "reason",
      values: Object.entries(dns.dropped),
    }],
  };
}

function fileMetrics(files: OpenFiles | undefined): Metrics {
  return files === undefined ? {} : {
    process_open_fds: ["Files and sockets that the agent has open.", files.open],
    process_max_fds: ["How many files and sockets the agent can open.", files.max],
  };
}
