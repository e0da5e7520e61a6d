/** Three chat servers on Node.js, with the adapter of docs/socket-io.md or with the Redis adapter. */
import { RunningChild } from "../../support/running_child.ts";
import { copyPrograms, inProject, installArchive, run } from "../project.ts";

const PACKAGES = [
  "socket.io@4.8.4",
  "socket.io-adapter@2.5.9",
  "socket.io-client@4.8.4",
  "notepack.io@3.0.1",
];
export const REDIS_PACKAGES = ["@socket.io/redis-adapter@8.3.0", "ioredis@6.2.0"];
const SERF_HOSTS = ["127.20.77.1", "127.20.77.2", "127.20.77.3"];
const REDIS_HOSTS = ["127.20.78.1", "127.20.78.2", "127.20.78.3"];
const REDIS = { host: "127.20.78.9", port: "16379" };

export interface Load {
  /** The lines of all senders together. */
  readonly perSecond: number;
  /** The size of a line. */
  readonly bytes: number;
  /** The number of servers whose client sends. */
  readonly senders: number;
  readonly seconds: number;
}

/** Many short lines, and long ones. */
export const LOADS = [{ perSecond: 1_000, bytes: 100 }, { perSecond: 100, bytes: 8_192 }] as const;

/** Counts deliveries. A delivery is one line at one client. */
export interface Result {
  readonly deliveries: number;
  readonly lost: number;
  readonly repeated: number;
  /** Deliveries after a later line of the same sender. */
  readonly reordered: number;
  /** From client to client, for the deliveries at other servers. */
  readonly delaysMs: readonly number[];
}

export interface Servers {
  /** With Redis, if it is used. */
  readonly processes: readonly RunningChild[];
  send(load: Load): Promise<Result>;
}

/** Installs the programs of the page, and those of this folder. */
export function inChatProject(
  packages: readonly string[],
  use: (folder: string) => Promise<void>,
): Promise<void> {
  return inProject("docs/socket-io.md", ["adapter.js", "server.js"], async (folder) => {
    await installArchive(folder, ...PACKAGES, ...packages);
    await copyPrograms(folder, "socket_io/load.js", "socket_io/redis_server.js", "socket_io/features.js");
    await use(folder);
  });
}

export function withSerfServers<T>(folder: string, use: (servers: Servers) => Promise<T>): Promise<T> {
  const start = (host: string) => new RunningChild("node", ["server.js", host, ...SERF_HOSTS], folder);
  return withServers(folder, SERF_HOSTS, SERF_HOSTS.map(start), use);
}

export function withRedisServers<T>(folder: string, use: (servers: Servers) => Promise<T>): Promise<T> {
  const { host, port } = REDIS;
  const redis = new RunningChild("redis-server", ["--bind", host, "--port", port, "--save", ""], folder);
  const start = (own: string) =>
    new RunningChild("node", ["redis_server.js", own, `${host}:${port}`], folder);
  return withServers(folder, REDIS_HOSTS, [redis, ...REDIS_HOSTS.map(start)], use);
}

async function withServers<T>(
  folder: string,
  hosts: readonly string[],
  processes: readonly RunningChild[],
  use: (servers: Servers) => Promise<T>,
): Promise<T> {
  const send = async (load: Load) =>
    JSON.parse(await run(folder, "node", "load.js", JSON.stringify(load), ...hosts));
  try {
    return await use({ processes, send });
  } catch (error) {
    for (const { stderr } of processes) console.error(`---\n${stderr.slice(-1000)}`);
    throw error;
  } finally {
    await Promise.all(processes.map((child) => child.kill()));
  }
}
