/** Processes that carry events, with one client at each: a cluster of agents, or a full mesh of NATS servers. */
import { Buffer } from "node:buffer";
import { eventually, kill, PATIENCE_MS } from "../../../tests/lab/agents.ts";
import { existing } from "../../../tests/lab/binaries.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import type { StreamConnection } from "../../../lib/platform/platform.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { BenchCluster } from "./cluster.ts";
import { cpuMicros } from "./measure.ts";
import type { Side } from "./meter.ts";

export const PAYLOAD_BYTES = 100;
const NATS = existing("/usr/sbin/nats-server");
/** The event benchmarks use NATS for the `floor` role. */
export const BUS_ROLES: readonly Side["role"][] = NATS === undefined
  ? ["ours", "peer"]
  : ["ours", "peer", "floor"];

export interface Bus {
  /** Resolves when the process has taken the event. The payload can be reused at once. */
  send(index: number, payload: Uint8Array): Promise<void>;
  /** The mean CPU time of the processes since their start, in microseconds. */
  cpuMicros(): Promise<number>;
  stop(): Promise<void>;
}

/** @param index the index of the process that delivered the payload. */
type OnEvent = (index: number, payload: Uint8Array) => void;

/** @param args extra flags for the agents. */
export function openBus(
  side: Side,
  size: number,
  onEvent: OnEvent,
  args: readonly string[] = [],
): Promise<Bus> {
  return side.role === "floor"
    ? openMesh(side.network, size, onEvent)
    : openAgents(side, size, onEvent, args);
}

/** A payload that begins with a number. Random bytes keep compression from hiding the size. */
export function numbered(number: number): Uint8Array {
  const payload = crypto.getRandomValues(new Uint8Array(PAYLOAD_BYTES));
  new DataView(payload.buffer).setUint32(0, number);
  return payload;
}

export function numberOf({ buffer, byteOffset }: Uint8Array): number {
  return new DataView(buffer, byteOffset).getUint32(0);
}

async function openAgents(side: Side, size: number, onEvent: OnEvent, args: readonly string[]): Promise<Bus> {
  const cluster = await BenchCluster.start(side, size, args);
  const readers: RpcClient[] = [];
  const senders: RpcClient[] = [];
  for (const [index, { rpc, name }] of cluster.agents.entries()) {
    const reader = readers[index] = await RpcClient.connect(createPlatform(), rpc, "");
    senders.push(await RpcClient.connect(createPlatform(), rpc, ""));
    await eventually(`${name} lists all`, PATIENCE_MS, async () => (await reader.members()).length === size);
    await reader.stream("user", (record) => onEvent(index, record.get("Payload") as Uint8Array));
  }
  return {
    send: (index, payload) => senders[index]!.event({ name: "note", payload, coalesce: false }),
    cpuMicros: () => cluster.cpuMicros(),
    stop() {
      for (const client of [...readers, ...senders]) client.close();
      return cluster.stop();
    },
  };
}

async function openMesh(network: string, size: number, onEvent: OnEvent): Promise<Bus> {
  const hosts = Array.from({ length: size }, (_, index) => `${network}.${index + 11}`);
  const encoder = new TextEncoder();
  const servers = hosts.map((host) => {
    const args = [
      "-a",
      host,
      "--cluster_name",
      "bench",
      "--cluster",
      `nats://${host}:6222`,
      "--routes",
      hosts.filter((other) => other !== host).map((other) => `nats://${other}:6222`).join(),
    ];
    return new Deno.Command(NATS!, { args, stdout: "null", stderr: "null" }).spawn();
  });
  const heard = new Set<string>();
  const clients: StreamConnection[] = [];
  for (const [index, host] of hosts.entries()) {
    const client = await eventually(
      `NATS at ${host}`,
      PATIENCE_MS,
      () => createPlatform().dialStream(host, 4222, 1_000).catch(() => undefined),
    );
    client.write(encoder.encode('CONNECT {"verbose":false}\r\nSUB * 1\r\n'));
    void readMessages(
      client,
      (subject, payload) => subject === "note" ? onEvent(index, payload) : heard.add(`${subject} ${index}`),
    );
    clients.push(client);
  }
  await eventually("the mesh is whole", PATIENCE_MS, () => {
    clients.forEach((client, index) => client.write(encoder.encode(`PUB hello${index} 0\r\n\r\n`)));
    return heard.size === size * size;
  });
  const [head, end] = [encoder.encode(`PUB note ${PAYLOAD_BYTES}\r\n`), encoder.encode("\r\n")];
  return {
    send(index, payload) {
      for (const part of [head, payload, end]) clients[index]!.write(part);
      return clients[index]!.drained();
    },
    cpuMicros: async () =>
      (await Promise.all(servers.map(({ pid }) => cpuMicros(pid)))).reduce((a, b) => a + b) / size,
    async stop() {
      for (const client of clients) client.close();
      for (const server of servers) kill(server, "SIGKILL");
      await Promise.all(servers.map(({ status }) => status));
    },
  };
}

/** Reads the lines of NATS's protocol, and answers its pings. */
async function readMessages(
  client: StreamConnection,
  onMessage: (subject: string, payload: Uint8Array) => void,
): Promise<void> {
  let rest = Buffer.alloc(0);
  for (let bytes; (bytes = await client.read()) !== null;) {
    rest = Buffer.concat([rest, bytes]);
    for (let end; (end = rest.indexOf("\r\n")) >= 0;) {
      const [verb, subject, , length] = rest.toString("latin1", 0, end).split(" ");
      const next = end + 2 + (verb === "MSG" ? Number(length) + 2 : 0);
      if (next > rest.length) break;
      if (verb === "MSG") onMessage(subject!, rest.subarray(end + 2, next - 2));
      if (verb === "PING") client.write(Buffer.from("PONG\r\n"));
      rest = rest.subarray(next);
    }
  }
}
