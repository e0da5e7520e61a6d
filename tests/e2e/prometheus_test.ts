/** A real Prometheus (Debian's package) reads an agent's metrics, and computes the values of the Grafana dashboard. */
import { ROOT } from "../../scripts/support/root.ts";
import { eventually, PATIENCE_MS, RunningAgent, withAgents } from "../lab/agents.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { RunningChild } from "../support/running_child.ts";

const PROMETHEUS = existing("/usr/bin/prometheus");
const PROMTOOL = existing("/usr/bin/promtool");
const ALICE = "127.0.72.11";
const BOB = "127.0.72.12";
const SERVER = "127.0.72.13:9090";
const TOKEN = "for Prometheus";
/** With these names as labels, Prometheus would read Alice's metrics as Bob's, under another job and name. */
const BOBS_TAGS = ["the-role=web", `__address__=${ALICE}:7380`, "job=other", "node=alice", "instance=x"]
  .map((tag) => `-tag=${tag}`);

/** The rules of the example in monitoring.md. */
const RELABELLING =
  /^ {4}relabel_configs:\n(?: {6}.*\n)+/m.exec(Deno.readTextFileSync(`${ROOT}/docs/monitoring.md`))![0];

interface Panel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
}

/** The expressions of the Grafana dashboard, changed to select all agents. */
const EXPRESSIONS: readonly string[] =
  (JSON.parse(Deno.readTextFileSync(`${ROOT}/packaging/grafana.json`)) as { panels: readonly Panel[] }).panels
    .flatMap(({ targets }) => targets.map(({ expr }) => expr.replaceAll("$instance", ".*")));

const ALERTS = `${ROOT}/packaging/prometheus-alerts.yml`;

Deno.test({
  name:
    "e2e: Prometheus accepts every metric and discovers the members, and the dashboard and alerts use only existing metrics",
  ignore: OURS === undefined || PROMETHEUS === undefined || PROMTOOL === undefined,
  fn: () =>
    withAgents(async (start) => {
      const configuration = await Deno.makeTempFile({ suffix: ".json" });
      await Deno.writeTextFile(
        configuration,
        JSON.stringify({
          rpc_auth: TOKEN,
          http_addr: `${ALICE}:7380`,
          checks: [9, 7380].map((port) => ({
            tags: { db: `${port}` },
            tcp: `${ALICE}:${port}`,
            interval: "1s",
          })),
        }),
      );
      const alice = await start({
        binary: OURS!,
        name: "alice",
        host: ALICE,
        args: [`-config-file=${configuration}`, "-event-handler=member-join=echo \"joined\" 'a\\b'"],
      });
      await Deno.remove(configuration);
      await start({ binary: OURS!, name: "bob", host: BOB, args: [`-join=${ALICE}`, ...BOBS_TAGS] });
      await eventually("the handler has run", PATIENCE_MS, async () => {
        return /^serf_handler_runs_total\{.*\} [1-9]/m.test(await answerOf("/metrics"));
      });
      await answerOf("/v1/findings");
      const text = await answerOf("/metrics");
      match(text, /^serf_last_diagnosis_timestamp_seconds [1-9]/m);
      match(text, /^process_open_fds [1-9]/m);
      equal(await complaintsAbout(text), "");
      const names = new Set(Array.from(text.matchAll(/^# TYPE (\S+)/gm), ([, name]) => name!));
      const used = [...EXPRESSIONS, await Deno.readTextFile(ALERTS)].join(" ");
      const unknown = used.match(/\b(serf|process)_\w+/g)!
        .filter((name) => !names.has(name.replace(/_(bucket|sum|count)$/, "")));
      deepEqual(unknown, []);
      await withPrometheus(alice, async () => {
        equal(await query(`serf_members{status="alive"}`, ([value]) => value !== undefined), "2");
        await query(`up{job="members", node="alice", instance="${ALICE}:7380"}`, ([value]) => value === "1");
        // Bob has no HTTP server.
        const bob = `job="members", node="bob", instance="${BOB}:7380", tag_the_role="web", tag_job="other"`;
        await query(`up{${bob}}`, ([value]) => value === "0");
        for (const [port, up] of [[9, "0"], [7380, "1"]]) {
          await query(`up{job="db", node="alice", instance="${ALICE}:${port}"}`, ([value]) => value === up);
        }
        for (const expression of EXPRESSIONS) await query(expression, () => true);
        await query("histogram_quantile(0.5, rate(serf_round_trip_seconds_bucket[20s]))", ([value]) => {
          return Number(value) > 0 && Number(value) < 1;
        });
      });
    }),
});

async function answerOf(path: string): Promise<string> {
  const response = await fetch(`http://${ALICE}:7380${path}`, {
    headers: { authorization: `Bearer ${TOKEN}` },
  });
  equal(response.status, 200);
  return await response.text();
}

/** The complaints of promtool about the names, types, help and format of metrics. */
async function complaintsAbout(text: string): Promise<string> {
  const child = new Deno.Command(PROMTOOL!, {
    args: ["check", "metrics"],
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(text));
  await writer.close();
  const { code, stdout, stderr } = await child.output();
  const complaints = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  ok(code === 0 || complaints !== "", `exit code ${code}`);
  return complaints;
}

/** Runs a Prometheus that reads the metrics of `agent` and of all members that it knows every second. */
async function withPrometheus(agent: RunningAgent, use: () => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  await Deno.writeTextFile(
    `${directory}/prometheus.yml`,
    `scrape_configs:
  - job_name: serf
    scrape_interval: 1s
    authorization:
      credentials: ${TOKEN}
    static_configs:
      - targets: ["${agent.spec.host}:7380"]
${
      [["members", "port=7380"], ["db", "service=db"]].map(([job, parameter]) =>
        `  - job_name: ${job}
    scrape_interval: 1s
    authorization:
      credentials: ${TOKEN}
    http_sd_configs:
      - url: http://${agent.spec.host}:7380/v1/targets?${parameter}
        authorization:
          type: Bearer
          credentials: ${TOKEN}
${RELABELLING}`
      ).join("")
    }`,
  );
  const options = [
    "--config.file=prometheus.yml",
    "--storage.tsdb.path=data",
    `--web.listen-address=${SERVER}`,
  ];
  const server = new RunningChild(PROMETHEUS!, options, directory);
  try {
    await use();
  } catch (error) {
    throw new Error(`${server.stderr.slice(-2_000)}\n${error}`, { cause: error });
  } finally {
    await server.kill();
    await Deno.remove(directory, { recursive: true });
  }
}

/** Repeats a query until `fits` accepts its values. @returns the first value. */
async function query(expression: string, fits: (values: string[]) => boolean): Promise<string | undefined> {
  return (await eventually(expression, PATIENCE_MS, async () => {
    const url = `http://${SERVER}/api/v1/query?query=${encodeURIComponent(expression)}`;
    const response = await fetch(url).catch(() => undefined);
    const text = await response?.text();
    // Prometheus refuses queries until it has opened its database.
    if (text === undefined || response!.status === 503) return undefined;
    const { status, error, data } = JSON.parse(text);
    if (status !== "success") throw new Error(`${expression}: ${error}`);
    const values = (data.result as { value: [number, string] }[]).map(({ value }) => value[1]);
    return fits(values) && { first: values[0] };
  })).first;
}
