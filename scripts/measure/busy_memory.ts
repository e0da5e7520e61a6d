/**
 * Shows whether a busy agent's memory levels off. Three agents with a key and a snapshot get ten events per second.
 * Every minute, they deploy a 2 MB file, one new member leaves, and another one is killed. Set SERF_BINARY to measure an
 * executable other than dist/serf.
 *
 *     deno run -A scripts/measure/busy_memory.ts [--minutes 120]
 */
import { randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { runCommand, RunningAgent, sleep } from "../../tests/lab/agents.ts";
import { ROOT } from "../support/root.ts";
import { numbered } from "./bench/bus.ts";
import { BenchCluster } from "./bench/cluster.ts";
import { memoryKib } from "./bench/measure.ts";
import { PlainClient } from "./bench/plain_client.ts";
import { measuredSerf } from "./measured_serf.ts";
import { median } from "./tables.ts";

const NETWORK = "127.0.60";
const EVENTS_PER_MINUTE = 600;
const FILE_BYTES = 2_000_000;
const MINUTES_PER_LINE = 10;

type Memory = Awaited<ReturnType<typeof memoryKib>>;

const { values } = parseArgs({ options: { minutes: { type: "string", default: "120" } } });
const binary = measuredSerf(ROOT);
const key = `-encrypt=${randomBytes(32).toString("base64")}`;
const directory = await Deno.makeTempDir();
const config = {
  snapshot_path: "snapshot",
  checks: [{ tags: { web: "8080" }, tcp: `${NETWORK}.11:7373`, interval: "2s" }],
  event_handlers: [{ command: "seq 300", events: ["user:deploy"], files: true, retained: true }],
};
await Deno.writeTextFile(`${directory}/config.json`, JSON.stringify(config));
const cluster = await BenchCluster.start({ role: "ours", binary, isHashicorp: false, network: NETWORK }, 3, [
  key,
  `-config-file=${directory}/config.json`,
]);
const leader = cluster.agents[0]!;

/** Takes a minute. @returns the memory of the largest agent, sampled once per second. */
async function sendEvents(): Promise<Memory[]> {
  using client = await PlainClient.connect(leader.spec.host);
  const samples = [];
  for (let i = 0; i < EVENTS_PER_MINUTE; i++) {
    const event = { Name: "note", Payload: numbered(i), Coalesce: false };
    await Promise.all([client.call("event", event), sleep(60_000 / EVENTS_PER_MINUTE)]);
    if (i % (EVENTS_PER_MINUTE / 60) !== 0) continue;
    const each = await Promise.all(cluster.agents.map(({ pid }) => memoryKib(pid)));
    samples.push(each.reduce((a, b) => a.resident > b.resident ? a : b));
  }
  return samples;
}

async function deployAndChurn(minute: number): Promise<void> {
  await Deno.writeFile(`${directory}/app`, randomBytes(FILE_BYTES));
  const flags = ["-retain", "-observe=0", `-file=${directory}/app`];
  const result = await runCommand(binary, [
    "rollout",
    `-rpc-addr=${leader.rpc}`,
    ...flags,
    "deploy",
    `v${minute}`,
  ]);
  // The exit code is 2 while a killed member is listed.
  if (result.code === 1) {
    console.log(`The rollout in minute ${minute} failed: ${result.stdout}${result.stderr}`);
  }
  for (const [i, signal] of (["SIGINT", "SIGKILL"] as const).entries()) {
    const host = `127.${1 + i}.${minute >> 8}.${minute & 255}`;
    const args = [key, `-join=${leader.spec.host}`];
    const visitor = await RunningAgent.start({ binary, name: `visitor-${minute}-${i}`, host, args });
    await sleep(5_000);
    await visitor.signal(signal);
  }
}

try {
  const samples: Memory[] = [];
  for (let minute = 1; minute <= Number(values.minutes); minute++) {
    samples.push(...(await Promise.all([sendEvents(), deployAndChurn(minute)]))[0]);
    if (minute % MINUTES_PER_LINE !== 0) continue;
    const texts = (["resident", "anonymous"] as const).map((kind) => {
      const mib = samples.map((sample) => sample[kind] / 1_024);
      return `${kind} ${median(mib).toFixed(0)} MiB (peak ${Math.max(...mib).toFixed(0)})`;
    });
    console.log(`until minute ${minute}: ${texts.join(", ")}`);
    samples.length = 0;
  }
} finally {
  await cluster.stop();
  await Deno.remove(directory, { recursive: true });
}
