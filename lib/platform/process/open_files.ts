/**
 * Raises the process's open file limit and divides the available file descriptors among the different kinds of socket.
 * All socket limits are calculated here, so that together they cannot exceed the open file limit.
 */
import { raiseOpenFilesLimit } from "./c_library.ts";
import { outputOf } from "../deno_host.ts";
import type { SocketLimits } from "../platform.ts";

/**
 * The files that the agent opens besides its clients and gossip streams: about 20 of its own, 32 streams for the death
 * watch, and the pipes of the handlers that run at the same time.
 */
const OWN_FILES = 96;
/** File descriptors reserved for gossip streams before the clients get their share. */
const GOSSIP_FILES_MIN = 64;
/** The fractions of the remaining descriptors that go to HTTP and RPC clients. Gossip streams get the rest. */
const HTTP_SHARE = 1 / 8;
const RPC_SHARE = 3 / 4;

/** The limits of a process that can open any number of files. */
const SOCKETS_MAX: SocketLimits = { gossipStreams: 1280, httpClients: 256, rpcClients: 1024 };

/** The usual limit of open files. It is assumed if the limit cannot be read. */
const OPEN_FILES_DEFAULT = 1024;

/** How many files child processes may open. Undefined if they inherit the limit of this process. */
let childFiles: number | undefined = undefined;

/**
 * Raises the limit of open files as far as the system allows it, as Go's runtime does for HashiCorp's agent.
 *
 * @returns the new limit. Where it cannot be raised, the current limit.
 */
export async function raiseOpenFiles(): Promise<number> {
  if (Deno.build.os === "windows") return Infinity;
  const limit = raiseOpenFilesLimit();
  if (limit === undefined) return await shellLimit();
  if (limit.now > limit.before) childFiles = limit.before;
  return limit.now;
}

/**
 * A shell command that restores the original open file limit for a child process. Programs that use `select` need a low
 * limit. Empty if the limit was not raised.
 */
export function restoreOpenFiles(): string {
  return childFiles === undefined ? "" : `ulimit -S -n ${childFiles}; `;
}

/** Asks a shell for the limit that it inherits. */
async function shellLimit(): Promise<number> {
  try {
    const limit = (await outputOf("/bin/sh", ["-c", "ulimit -n"])).trim();
    return limit === "unlimited" ? Infinity : Number.parseInt(limit) || OPEN_FILES_DEFAULT;
  } catch {
    return OPEN_FILES_DEFAULT;
  }
}

/** Divides `openFiles` file descriptors among the different kinds of socket. */
export function shareFiles(openFiles: number): SocketLimits {
  const sockets = openFiles - Math.min(OWN_FILES, openFiles / 2);
  const spare = sockets - Math.min(GOSSIP_FILES_MIN, sockets / 2);
  const share = (part: number, max: number) => Math.min(max, Math.floor(part));
  const httpClients = share(HTTP_SHARE * spare, SOCKETS_MAX.httpClients);
  const rpcClients = share(RPC_SHARE * spare, SOCKETS_MAX.rpcClients);
  const gossipStreams = share((sockets - httpClients - rpcClients) / 2, SOCKETS_MAX.gossipStreams);
  return { gossipStreams, httpClients, rpcClients };
}
