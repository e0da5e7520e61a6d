/** Lists the TCP and UDP ports that this host is listening on, using the Linux socket tables in /proc. */
import { createReadStream } from "node:fs";

/** systemd's `ProcSubset=pid` hides the shorter path /proc/net. */
const DIRECTORY = "/proc/self/net";
/** A line has 150 to 180 bytes. A busy host has many thousand connections, but its listeners come first. */
const BYTES_MAX = 1 << 20;
/** The columns are number, local address and port, remote address and port, and state. All are hexadecimal. */
const SOCKET = /^ *\d+: \w+:(\w{4}) \w+:\w{4} (\w\w) /gm;
const LISTEN = "0A";

/** @returns undefined if the tables cannot be read, as on other systems. */
export async function listeningPorts(directory = DIRECTORY): Promise<ReadonlySet<number> | undefined> {
  const tables = await Promise.all(
    ["tcp", "udp", "tcp6", "udp6"].map((name) => portsIn(`${directory}/${name}`, name.startsWith("tcp"))),
  );
  return tables.includes(undefined) ? undefined : new Set(tables.flatMap((ports) => ports!));
}

/** @returns undefined if the table cannot be read, or if the part that was read may lack a port. */
async function portsIn(path: string, isTcp: boolean): Promise<number[] | undefined> {
  let text = "";
  try {
    for await (const part of createReadStream(path, { encoding: "latin1", end: BYTES_MAX - 1 })) text += part;
  } catch (error) {
    // A host without IPv6 lacks these tables.
    return path.endsWith("6") && (error as { code?: string }).code === "ENOENT" ? [] : undefined;
  }
  const sockets = [...text.matchAll(SOCKET)];
  const receiving = sockets.filter(([, , state]) => !isTcp || state === LISTEN);
  if (text.length >= BYTES_MAX && receiving.at(-1) === sockets.at(-1)) return undefined;
  return receiving.map(([, port]) => parseInt(port!, 16));
}
