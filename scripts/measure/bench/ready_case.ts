/** Measures how long an agent takes to start responding, and how much CPU time it uses until then. */
import { cpuMicros } from "./measure.ts";
import { eventually, kill } from "../../../tests/lab/agents.ts";
import { figure, type Group, type Meter, type Side } from "./meter.ts";
import { pingBytes } from "./ping_flood.ts";
import { HANDSHAKE } from "./rpc_rate.ts";
import { AGENT_NAME } from "./subjects.ts";

/** Interval between two attempts to reach the agent. */
const LOOK_MS = 1;
const GIVEN_UP_MS = 10_000;
const PING = pingBytes(AGENT_NAME, 1);

/** The goal for both measured times. */
const GOAL = { of: "peer", ratioMax: 1, enough: 100 } as const;

/** Measures the time from the start of an agent until it has answered an RPC handshake and a ping. */
export const READY_GROUP: Group = {
  name: "ready",
  roles: ["ours", "peer"],
  figures: ["agent ready", "CPU until the agent is ready"].map((what) => figure(what, "ms", GOAL, [21, 5])),
  open: async (side) => {
    const samples = [0, 1].map((index): Meter => ({ sample: async () => (await startOnce(side))[index]! }));
    await startOnce(side);
    return { meters: samples, close: () => Promise.resolve() };
  },
};

/**
 * Starts an agent, and kills it when it answers. @returns the time until the answer, and the CPU time of the agent,
 * both in milliseconds.
 */
async function startOnce({ binary, network }: Side): Promise<[number, number]> {
  const host = `${network}.9`;
  const args = ["agent", `-node=${AGENT_NAME}`, `-bind=${host}`, `-rpc-addr=${host}:7373`];
  const startMs = performance.now();
  const child = new Deno.Command(binary, { args, stdin: "null", stdout: "null", stderr: "null" }).spawn();
  try {
    await Promise.all([shakeHands(host), ping(host)]);
    return [performance.now() - startMs, await cpuMicros(child.pid) / 1_000];
  } finally {
    kill(child, "SIGKILL");
    await child.status;
  }
}

async function shakeHands(hostname: string): Promise<void> {
  await eventually(`${hostname} accepts RPC clients`, GIVEN_UP_MS, async () => {
    try {
      using conn = await Deno.connect({ hostname, port: 7373 });
      await conn.write(HANDSHAKE);
      return await conn.read(new Uint8Array(64)) !== null;
    } catch {
      return false;
    }
  }, LOOK_MS);
}

async function ping(hostname: string): Promise<void> {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  let isAnswered = false;
  socket.receive(new Uint8Array(64)).then(() => isAnswered = true, () => {});
  await eventually(`${hostname} answers a ping`, GIVEN_UP_MS, async () => {
    if (!isAnswered) await socket.send(PING, { transport: "udp", hostname, port: 7946 });
    return isAnswered;
  }, LOOK_MS).finally(() => socket.close());
}
