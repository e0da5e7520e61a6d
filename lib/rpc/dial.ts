/** Connects an RPC client to an agent over TCP or a Unix socket. */
import { parsePort, splitHostPort, unixPath } from "../base/host_port.ts";
import type { Platform, StreamConnection } from "../platform/platform.ts";
import { RpcError } from "./rpc_error.ts";

/** The TCP connect timeout, excluding hostname resolution. Login has a separate timeout of the same length. */
export const CONNECT_TIMEOUT_MS = 10_000;

export function dial(
  platform: Pick<Platform, "dialStream" | "dialUnix">,
  address: string,
  canceled: AbortSignal | undefined,
): Promise<StreamConnection> {
  const path = unixPath(address);
  if (path !== undefined) return platform.dialUnix(path);
  const { host, port } = parseDialAddress(address);
  return platform.dialStream(host, port, CONNECT_TIMEOUT_MS, canceled);
}

/** Parses an agent address. @throws {RpcError} with the same message as Go, such as `dial tcp: missing address`. */
function parseDialAddress(address: string): { host: string; port: number } {
  if (address === "") throw new RpcError("dial tcp: missing address");
  try {
    const { host, port } = splitHostPort(address);
    return { host, port: parsePort(port) };
  } catch (error) {
    throw new RpcError(`dial tcp: ${(error as Error).message}`, { cause: error });
  }
}
