/** Tests the metrics for Prometheus. tests/e2e/prometheus_test.ts uses a real Prometheus. */
import { Histogram } from "../../../lib/base/histogram.ts";
import { metricsText } from "../../../lib/http/metric_text.ts";
import { reportMetrics } from "../../../lib/http/report_metrics.ts";
import { equal, ok } from "../../support/assert.ts";
import { fakeMemberReport, fakeReport } from "../../support/fakes/http_source.ts";

Deno.test("metricsText() escapes labels, and takes the type from the name", () => {
  equal(
    metricsText({ x_total: ["Help.", { by: "command", values: [['a "b" \\c\nd', 2]] }] }),
    `# HELP x_total Help.\n# TYPE x_total counter\nx_total{command="a \\"b\\" \\\\c\\nd"} 2\n`,
  );
  equal(metricsText({ x_bytes: ["Help.", 7] }), "# HELP x_bytes Help.\n# TYPE x_bytes gauge\nx_bytes 7\n");
});

Deno.test("metricsText() shows a histogram in seconds, with cumulative buckets", () => {
  const histogram = new Histogram([1, 10]);
  for (const ms of [0.5, 1, 1.5, 10, 1_000]) histogram.record(ms);
  equal(
    metricsText({ x_seconds: ["Help.", histogram] }),
    `# HELP x_seconds Help.
# TYPE x_seconds histogram
x_seconds_bucket{le="0.001"} 2
x_seconds_bucket{le="0.01"} 4
x_seconds_bucket{le="+Inf"} 5
x_seconds_sum 1.013
x_seconds_count 5
`,
  );
});

Deno.test("reportMetrics() lists only the hundred most unstable members, and no name that is not Unicode", () => {
  const members = Array.from({ length: 200 }, (_, i) => fakeMemberReport(`m${i}`, { failures: i }));
  members.push(fakeMemberReport("\udc80", { failures: 1_000 }));
  members.push(fakeMemberReport("suspected", { refutations: 500 }));
  const text = reportMetrics(fakeReport({ members }), true);
  const listed = text.match(/^serf_member_failures_total\{.*$/gm)!;
  equal(listed.length, 100);
  equal(listed[0], `serf_member_failures_total{member="suspected"} 0`);
  equal(listed[1], `serf_member_failures_total{member="m199"} 199`);
  ok(text.includes(`serf_member_refutations_total{member="suspected"} 500\n`));
  ok(text.includes(`serf_members{status="alive"} 202\n`));
});

Deno.test("reportMetrics() has the counters of members and handlers before their first failure", () => {
  const report = (size: number) =>
    fakeReport({ members: Array.from({ length: size }, (_, i) => fakeMemberReport(`m${i}`)) });
  const text = reportMetrics(report(100), true, ["deploy.sh"]);
  for (
    const series of ['member_failures_total{member="m99"}', 'handler_failures_total{command="deploy.sh"}']
  ) {
    ok(text.includes(`serf_${series} 0\n`), series);
  }
  ok(!reportMetrics(report(101), true).includes("serf_member_failures_total{"));
});

Deno.test("reportMetrics() shows handlers, queues, a failed snapshot, and whether the agent is ready", () => {
  const handler = {
    command: "deploy.sh",
    runs: 3,
    failures: 1,
    runningSinceMs: 0,
    waiting: 2,
    endedAtMs: 0,
    lastMs: 1_500,
    longestMs: 2_000,
    error: "exit status 1",
    failedAtMs: 1,
  };
  const snapshot = { path: "/s", error: "no space left on device", failedAtMs: 1 };
  const lines = reportMetrics(fakeReport({ handlers: [handler], snapshot }), false).split("\n");
  for (
    const line of [
      `serf_handler_runs_total{command="deploy.sh"} 3`,
      `serf_handler_failures_total{command="deploy.sh"} 1`,
      `serf_handler_waiting_events{command="deploy.sh"} 2`,
      `serf_handler_last_duration_seconds{command="deploy.sh"} 1.5`,
      `serf_queue_messages{queue="events"} 3`,
      "serf_snapshot_failed 1",
      "serf_ready 0",
    ]
  ) ok(lines.includes(line), line);
});
