/**
 * Measures an agent's CPU time per request at an ordinary rate. Each request then wakes the process. In a new agent, it
 * also runs code that V8 has not optimized yet. agent_cases.ts measures the same requests under load.
 */
import { type RunningAgent, sleep } from "../../../tests/lab/agents.ts";
import { numbered } from "./bus.ts";
import { BenchCluster } from "./cluster.ts";
import { cpuPerOperation } from "./measure.ts";
import { type Effort, figure, type Group, sharedMeters, type Side } from "./meter.ts";
import { KEY, KEY_FLAG, sealedPing } from "./ping_flood.ts";
import { PlainClient } from "./plain_client.ts";
import { LIKE_PEER } from "./table.ts";

const GAP_MS = 50;
const REQUESTS = 400;
/** The agent's startup work ends within this time, and is not counted. */
const STARTUP_MS = 5_000;
/** How long to measure the agent's idle CPU use, which is subtracted from the results. */
const IDLE_MS = 5_000;
const ROUNDS = [3, 1] as const;

/** Sends one request at a time. */
interface Sender extends Disposable {
  /** Resolves when the agent has replied. */
  send(number: number): Promise<unknown>;
}

export const LOW_RATE_GROUP: Group = {
  name: "low-rate",
  roles: ["ours", "peer"],
  figures: [
    figure("CPU for `event`, 20 a second, new agent", "us", LIKE_PEER, ROUNDS),
    figure("the same, in a cluster of three", "us", LIKE_PEER, ROUNDS),
    figure("CPU for `members`, 20 a second, new agent", "us", LIKE_PEER, ROUNDS),
    figure("CPU for an encrypted ping and its ack, 20 a second, new agent", "us", LIKE_PEER, ROUNDS),
  ],
  open: (side, effort) =>
    Promise.resolve({
      meters: [
        { sample: () => cpuPerRequest(side, effort, [], eventSender) },
        { sample: () => cpuPerRequest(side, effort, [], eventSender, 3) },
        { sample: () => cpuPerRequest(side, effort, [], membersSender) },
        { sample: () => cpuPerRequest(side, effort, [KEY_FLAG], pingSender) },
      ],
      close: () => Promise.resolve(),
    }),
};

/** Both programs run at the same time, because each round takes five minutes. */
export const WARM_GROUP: Group = {
  name: "warm-agent",
  roles: ["ours", "peer"],
  figures: [
    figure("CPU for `event`, 20 a second, first minute", "us", LIKE_PEER),
    figure("the same, fourth and fifth minute", "us", LIKE_PEER),
  ],
  open: (side, effort) => {
    const result = cpuByMinute(side, effort);
    const meters = sharedMeters(() => result, ["first", "steady"]);
    return Promise.resolve({ meters, close: () => result.then(() => {}) });
  },
};

async function cpuByMinute(side: Side, { scale }: Effort): Promise<{ first: number; steady: number }> {
  const cluster = await BenchCluster.start(side, 1);
  const { pid } = cluster.agents[0]!;
  try {
    using sender = await eventSender(cluster.agents[0]!);
    const measure = (minutes: number) => measureSender(pid, sender, minutes * 60_000 / GAP_MS, scale);
    await sleep(STARTUP_MS * scale);
    const first = await measure(1);
    await measure(2);
    return { first, steady: await measure(2) };
  } finally {
    await cluster.stop();
  }
}

function measureSender(pid: number, sender: Sender, requests: number, scale: number): Promise<number> {
  const count = requests * scale;
  return cpuPerOperation(pid, count, async () => {
    for (let i = 1; i <= count; i++) await Promise.all([sender.send(i), sleep(GAP_MS)]);
  }, IDLE_MS * scale);
}

async function cpuPerRequest(
  side: Side,
  { scale }: Effort,
  args: readonly string[],
  connect: (agent: RunningAgent) => Sender | Promise<Sender>,
  size = 1,
): Promise<number> {
  const cluster = await BenchCluster.start(side, size, args);
  const agent = cluster.agents[0]!;
  try {
    using sender = await connect(agent);
    await sleep(STARTUP_MS * scale);
    return await measureSender(agent.pid, sender, REQUESTS, scale);
  } finally {
    await cluster.stop();
  }
}

async function eventSender({ spec }: RunningAgent): Promise<Sender> {
  const client = await PlainClient.connect(spec.host);
  return {
    send: (number) => client.call("event", { Name: "note", Payload: numbered(number), Coalesce: false }),
    [Symbol.dispose]: () => client[Symbol.dispose](),
  };
}

async function membersSender({ spec }: RunningAgent): Promise<Sender> {
  const client = await PlainClient.connect(spec.host);
  return { send: () => client.members(), [Symbol.dispose]: () => client[Symbol.dispose]() };
}

function pingSender({ name, spec }: RunningAgent): Sender {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const buffer = new Uint8Array(65_536);
  const to: Deno.NetAddr = { transport: "udp", hostname: spec.host, port: 7946 };
  return {
    send: (number) => Promise.all([socket.send(sealedPing(name, number, KEY), to), socket.receive(buffer)]),
    [Symbol.dispose]: () => socket.close(),
  };
}
