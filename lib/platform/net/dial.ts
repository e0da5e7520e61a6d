/** Opens outbound TCP connections, trying each of a host's addresses in turn. */
import { joinHostPort } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import { type Alarm, timeoutAlarm } from "../alarms.ts";
import { dialError, dialLookupError, timeoutError } from "../go_errors.ts";
import type { StreamConnection } from "../platform.ts";
import { QueuedConnection } from "./queued_connection.ts";
import { BlockPool } from "./send_queue.ts";
import type { Connect } from "./sockets.ts";

/** The address to which an empty host name connects. */
const LOOPBACK = "127.0.0.1";

/**
 * Resolves a host name, and connects.
 * @param host "" means this host.
 * @param timeoutMs does not include the time to resolve the name.
 * @param canceled ends the attempt to connect.
 */
export async function dialStream(
  { connect, resolveHost, alarm }: {
    connect: Connect;
    resolveHost(host: string): Promise<string[]>;
    alarm?: Alarm;
  },
  host: string,
  port: number,
  timeoutMs: number,
  canceled?: AbortSignal,
): Promise<StreamConnection> {
  const hosts = host === "" ? [host] : await resolveHost(host).catch((cause) => {
    throw dialLookupError(cause);
  });
  return await dialFirst(connect, hosts, port, timeoutMs, canceled, alarm);
}

/**
 * Tries the addresses of a host in order. Returns the first connection that is accepted.
 *
 * @param hosts IP literals, at least one; "" means this host.
 * @param timeoutMs the time limit for all addresses together.
 * @param canceled aborts the attempt, just like a timeout.
 * @throws {TransportError} the failure of the first address: `dial tcp 127.0.0.1:7373: connect: connection refused`.
 */
export async function dialFirst(
  connect: Connect,
  hosts: readonly string[],
  port: number,
  timeoutMs: number,
  canceled?: AbortSignal,
  alarm: Alarm = timeoutAlarm,
): Promise<StreamConnection> {
  // Deno refuses port 0 with its own error text. Use the system's error text instead.
  if (port === 0) {
    const endpoint = joinHostPort(hosts[0]!, port);
    throw new TransportError("refused", `dial tcp ${endpoint}: connect: connection refused`);
  }
  // Not `AbortSignal.timeout()`, whose timer can't be canceled.
  const end = new AbortController();
  const abort = () => end.abort();
  const cancelAlarm = alarm(abort, timeoutMs);
  canceled?.addEventListener("abort", abort);
  if (canceled?.aborted) abort();
  try {
    return await connectFirst(connect, hosts, port, end.signal);
  } finally {
    cancelAlarm();
    canceled?.removeEventListener("abort", abort);
  }
}

async function connectFirst(
  connect: Connect,
  hosts: readonly string[],
  port: number,
  signal: AbortSignal,
): Promise<StreamConnection> {
  let firstError: Error | undefined;
  for (const host of hosts) {
    const endpoint = joinHostPort(host, port);
    try {
      const conn = await connect({ host: host === "" ? LOOPBACK : host, port }, signal);
      return QueuedConnection.overTcp(conn, new BlockPool());
    } catch (error) {
      firstError ??= signal.aborted ? timeoutError("dial", endpoint) : dialError(endpoint, error);
      if (signal.aborted) break;
    }
  }
  throw firstError!;
}
