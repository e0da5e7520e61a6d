/** Tests the metrics about an agent's process. */
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import { processMetrics } from "../../../lib/http/process_metrics.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

/** Runs a test with an agent that remembers two earlier runs, and a function that reads its metrics by their names. */
async function withMetrics(
  use: (agent: Agent, platform: FakePlatform, read: (start: string) => Promise<string[]>) => Promise<void>,
): Promise<void> {
  const platform = new FakePlatform({});
  const flags = { nodeName: "a", bind: "10.1.0.1", historyPath: "/history" };
  const config = await resolveConfig(readSettings(flags, platform, () => {}), platform, () => {});
  for (let run = 0; run < 2; run++) (await Agent.create(config, platform)).shutdown();
  const agent = await Agent.create(config, platform);
  const metrics = processMetrics(agent, platform);
  try {
    await use(agent, platform, async (start) => {
      return (await metrics()).split("\n").filter((line) => line.startsWith(start));
    });
  } finally {
    agent.shutdown();
  }
}

Deno.test("processMetrics() counts open files, pauses, and the restarts of the last hour", async () => {
  await withMetrics(async (agent, platform, read) => {
    deepEqual(await read("process_open"), ["process_open_fds 30"]);
    deepEqual(await read("process_max"), ["process_max_fds 1024"]);
    for (const lengthMs of [700, 12_000]) agent.reporter.onStall(lengthMs);
    deepEqual(await read("serf_pause_seconds_"), [
      'serf_pause_seconds_bucket{le="1"} 1',
      'serf_pause_seconds_bucket{le="5"} 1',
      'serf_pause_seconds_bucket{le="30"} 2',
      'serf_pause_seconds_bucket{le="+Inf"} 2',
      "serf_pause_seconds_sum 12.7",
      "serf_pause_seconds_count 2",
    ]);
    deepEqual(await read("serf_restarts"), ["serf_restarts_last_hour 2"]);
    platform.simClock.runFor(3_600_001);
    deepEqual(await read("serf_restarts"), ["serf_restarts_last_hour 0"]);
  });
});

Deno.test("processMetrics() counts the findings of the last diagnosis for ten minutes", async () => {
  await withMetrics(async (agent, platform, read) => {
    deepEqual(await read("serf_last_diagnosis"), ["serf_last_diagnosis_timestamp_seconds 0"]);
    const finding = (code: Finding["code"], severity: Finding["severity"]) => {
      return { code, severity, text: "", evidence: [], advice: "", members: [] };
    };
    const findings = [
      finding("key-wrong", "error"),
      finding("process-paused", "warning"),
      finding("key-wrong", "error"),
    ];
    agent.lastDiagnosis = { writtenAtMs: platform.clock.wallMs(), findings, links: {} };
    deepEqual(await read("serf_findings"), [
      'serf_findings{code="key-wrong",severity="error"} 2',
      'serf_findings{code="process-paused",severity="warning"} 1',
    ]);
    const seconds = platform.clock.wallMs() / 1_000;
    deepEqual(await read("serf_last_diagnosis"), [`serf_last_diagnosis_timestamp_seconds ${seconds}`]);
    platform.simClock.runFor(600_001);
    equal((await read("serf_findings")).length, 0);
  });
});
