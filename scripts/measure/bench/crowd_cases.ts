/**
 * Measures 100 real agents that share this machine: what it costs to form their cluster, to keep it, and to spread one
 * event. On two cores, the agents compete for CPU time as they would on a busy hypervisor.
 */
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { eventually, PATIENCE_MS, RunningAgent, sleep } from "../../../tests/lab/agents.ts";
import { median } from "../tables.ts";
import { numbered } from "./bus.ts";
import { cpuMicros, networkCounters } from "./measure.ts";
import { figure, type Group, sharedMeters, type Side } from "./meter.ts";
import { startAgent } from "./subjects.ts";
import { LIKE_PEER } from "./table.ts";

const SIZE = 100;
const START_GAP_MS = 300;
const FORMING_MS_MAX = 600_000;
/** After the cluster has formed, the remaining gossip ends within this time. */
const SETTLE_MS = 45_000;
const IDLE_MS = 30_000;
const EVENTS = 7;
const EVENT_MS = 1_500;
const LONE_MS = 3_000;
const ROUNDS = [3, 1] as const;
const KEY = "Y3Jvd2QgYmVuY2htYXJrIQ==";

/** The results of one cluster. The costs are means per agent. */
interface Run {
  readonly formingSeconds: number;
  readonly formingCpuMs: number;
  readonly datagrams: number;
  readonly connections: number;
  readonly idleCpuMsPerSecond: number;
  readonly eventCpuMs: number;
  readonly eventDelayMs: number;
  /** The sum of all "failed" events during the run. No agent really fails. */
  readonly falseFailures: number;
}

const FIGURES = {
  formingSeconds: figure("100 agents: time until each lists all others", "s", LIKE_PEER, ROUNDS),
  formingCpuMs: figure("CPU per agent until then", "ms", LIKE_PEER, ROUNDS),
  datagrams: figure("datagrams per agent until then", "", LIKE_PEER, ROUNDS),
  connections: figure("TCP connections per agent until then", "", { of: "limit", max: 3 }, ROUNDS),
  falseFailures: figure("false failures, at all agents together", "", { of: "limit", max: 0 }, ROUNDS),
  idleCpuMsPerSecond: figure("CPU per agent and second, idle", "ms", LIKE_PEER, ROUNDS),
  eventCpuMs: figure("CPU per agent in the 1.5 s after an event", "ms", LIKE_PEER, ROUNDS),
  eventDelayMs: figure("time until an event has reached all 100", "ms", LIKE_PEER, ROUNDS),
} satisfies Record<keyof Run, unknown>;

/** Only one cluster runs at a time. The first figure starts the runs, and the other figures reuse their results. */
export const CROWD_GROUP: Group = {
  name: "crowd",
  roles: ["ours", "peer"],
  figures: [
    ...Object.values(FIGURES),
    figure("CPU in the first 3 s of a lone agent", "ms", { of: "limit", max: 200 }, [5, 1]),
  ],
  open: (side) => {
    const meters = sharedMeters(() => runCluster(side), Object.keys(FIGURES) as (keyof Run)[]);
    return Promise.resolve({
      meters: [...meters, { sample: () => loneCpuMs(side) }],
      close: () => Promise.resolve(),
    });
  },
};

async function runCluster(side: Side): Promise<Run> {
  const starts: Promise<RunningAgent>[] = [];
  try {
    const before = await networkCounters();
    const startMs = performance.now();
    for (let index = 0; index < SIZE; index++) {
      await sleep(Math.max(0, startMs + index * START_GAP_MS - performance.now()));
      starts.push(startMember(side, index));
    }
    const agents = await Promise.all(starts);
    await eventually("each agent lists all others", FORMING_MS_MAX, () => agents.every(listsAll), 250);
    const formingSeconds = (performance.now() - startMs) / 1_000;
    const after = await networkCounters();
    const formingCpuMs = await meanCpuMs(agents);
    await sleep(SETTLE_MS);
    const run = {
      formingSeconds,
      formingCpuMs,
      datagrams: (after.datagrams - before.datagrams) / SIZE,
      connections: (after.connections - before.connections) / SIZE,
      idleCpuMsPerSecond: await cpuMsDuring(agents, () => sleep(IDLE_MS)) / (IDLE_MS / 1_000),
      eventCpuMs: await eventCpuMs(agents),
      eventDelayMs: await eventDelayMs(agents),
      falseFailures: agents.reduce((sum, agent) => sum + countEvents(agent, "Failed"), 0),
    };
    // A median would hide one bad run.
    console.error(
      `${side.role}: ${Object.entries(run).map(([key, n]) => `${key} ${+n.toFixed(2)}`).join(", ")}`,
    );
    return run;
  } finally {
    await Promise.allSettled(starts.map(async (start) => (await start).kill()));
  }
}

function startMember({ binary, network }: Side, index: number): Promise<RunningAgent> {
  const join = index === 0 ? [] : [`-retry-join=${network}.101`];
  const args = ["-log-level=INFO", "-profile=lan", `-encrypt=${KEY}`, ...join];
  const start = RunningAgent.start({ binary, name: `n${index}`, host: `${network}.${101 + index}`, args });
  // The caller sees a failure once it has started all agents.
  start.catch(() => {});
  return start;
}

/** Reads the log, because RPC requests would add to the measured CPU time and connections. */
function listsAll(agent: RunningAgent): boolean {
  return countEvents(agent, "Join") - countEvents(agent, "Failed") === SIZE;
}

function countEvents({ output }: RunningAgent, type: "Join" | "Failed"): number {
  return output.split(`EventMember${type}: `).length - 1;
}

/** Sends over RPC, because the run time of `serf event` would lengthen the measured period. */
async function eventCpuMs(agents: readonly RunningAgent[]): Promise<number> {
  const samples: number[] = [];
  for (const [index, { rpc }] of agents.slice(0, EVENTS).entries()) {
    const client = await RpcClient.connect(createPlatform(), rpc, "");
    const event = { name: "news", payload: numbered(index), coalesce: false };
    await sleep(EVENT_MS);
    samples.push(await cpuMsDuring(agents, () => Promise.all([client.event(event), sleep(EVENT_MS)])));
    client.close();
  }
  return median(samples);
}

/** Call this after measuring CPU time, because the RPC streams would inflate that measurement. */
async function eventDelayMs(agents: readonly RunningAgent[]): Promise<number> {
  const clients: RpcClient[] = [];
  const samples: number[] = [];
  let arrivalsMs: number[] = [];
  try {
    for (const { rpc } of agents) {
      clients.push(await RpcClient.connect(createPlatform(), rpc, ""));
      await clients.at(-1)!.stream("user:timed", () => void arrivalsMs.push(performance.now()));
    }
    for (const [index, sender] of clients.slice(0, EVENTS).entries()) {
      await sleep(EVENT_MS);
      arrivalsMs = [];
      const sentMs = performance.now();
      await sender.event({ name: "timed", payload: numbered(index), coalesce: false });
      // If gossip misses one of HashiCorp's agents, it gets the event from a push/pull, up to 90 s later.
      await eventually("all agents have the event", 2 * PATIENCE_MS, () => arrivalsMs.length >= SIZE);
      samples.push(arrivalsMs.at(-1)! - sentMs);
    }
    return median(samples);
  } finally {
    for (const client of clients) client.close();
  }
}

async function loneCpuMs(side: Side): Promise<number> {
  const passed = sleep(LONE_MS);
  const agent = await startAgent(side, `${side.network}.101`, [`-encrypt=${KEY}`]);
  await passed;
  return await meanCpuMs([agent]).finally(() => agent.kill());
}

async function cpuMsDuring(agents: readonly RunningAgent[], work: () => Promise<unknown>): Promise<number> {
  const before = await meanCpuMs(agents);
  await work();
  return await meanCpuMs(agents) - before;
}

async function meanCpuMs(agents: readonly RunningAgent[]): Promise<number> {
  const each = await Promise.all(agents.map(({ pid }) => cpuMicros(pid)));
  return each.reduce((sum, micros) => sum + micros, 0) / each.length / 1_000;
}
