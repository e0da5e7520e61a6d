/** Explains why a process that is running refuses connections, based on the kernel's tables of TCP sockets. */
import { ipText } from "../base/address.ts";
import { listNames } from "../base/human_text.ts";
import type { Platform } from "../platform/platform.ts";
import { outputOf } from "./shell.ts";

/** Linux lists listening sockets (state 0A) first, so this doesn't read a busy host's connections. */
const LISTENERS_COMMAND =
  "for table in /proc/self/net/tcp /proc/self/net/tcp6; do sed -n '1d; / 0A /!q; p' $table || :; done";
/** Captures a socket's address, port and user ID. */
const ROW = /^ *\d+: ([0-9A-F]{8}|[0-9A-F]{32}):([0-9A-F]{4})(?: +\S+){5} +(\d+) /gm;
/** The addresses at which a socket accepts the health check's connections. */
const REACHABLE = ["0.0.0.0", "127.0.0.1", "[::]"];

export interface Listener {
  /** Such as `10.0.0.1` or `[::1]`. */
  readonly address: string;
  readonly port: number;
  readonly uid: number;
}

export interface Server {
  readonly port: number;
  /** The user that the process runs as, if known. */
  readonly uid: number | undefined;
  /** The ports of all of the application's processes. */
  readonly assigned: readonly (number | undefined)[];
}

export async function readListeners(platform: Pick<Platform, "runScript">): Promise<Listener[]> {
  const table = await outputOf(LISTENERS_COMMAND, platform);
  return Array.from(table.matchAll(ROW), ([, address, port, uid]) => ({
    address: addressText(address!),
    port: parseInt(port!, 16),
    uid: Number(uid),
  }));
}

/**
 * Only root can see which process has opened a socket, so this goes by the socket's user, and speaks of the application.
 * @returns undefined if the port accepts the health check's connections.
 */
export function portNote(
  { port, uid, assigned }: Server,
  listeners: readonly Listener[],
): string | undefined {
  const atPort = listeners.filter((each) => each.port === port);
  if (atPort.some(({ address }) => REACHABLE.includes(address))) return undefined;
  const own = listeners.filter((each) => each.uid === uid);
  const addresses = own.filter((each) => each.port === port).map(({ address }) => address);
  if (addresses.length > 0) {
    return `serf: the application listens on $PORT (${port}) only at ${
      listNames([...new Set(addresses)])
    }, ` +
      "but the health check connects to 127.0.0.1. Bind to 0.0.0.0";
  }
  // Most of root's sockets belong to other programs.
  if (!uid) return `serf: nothing is listening on $PORT (${port})`;
  const ports = [...new Set(own.map((each) => each.port))].filter((each) => !assigned.includes(each));
  if (ports.length === 0) return `serf: the process is not listening on $PORT (${port}) or on any other port`;
  const list = listNames(ports.sort((a, b) => a - b).map(String));
  return `serf: the application listens on ${ports.length === 1 ? "port" : "ports"} ${list}, ` +
    `but not on $PORT (${port}). Make the process listen on $PORT`;
}

/** @param hex consists of little-endian 32-bit words. */
function addressText(hex: string): string {
  const pairs = hex.match(/.{8}/g)!.flatMap((word) => word.match(/../g)!.reverse());
  const text = ipText(Uint8Array.from(pairs, (pair) => parseInt(pair, 16)));
  return text.includes(":") ? `[${text}]` : text;
}
