/** Opens the connection of a client to an agent. */
import { parsePort, splitHostPort, unixPath } from "../base/host_port.ts";
import type { Platform, StreamConnection } from "../platform/platform.ts";
import { RpcError } from "./rpc_error.ts";

/**
 * The maximum time to open a TCP connection. It does not include the time to resolve the host name. The login has a
 * separate limit of the same length.
 */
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

/** Parses the address of an agent. @throws {RpcError} with Go's text, such as `dial tcp: missing address`. */
function parseDialAddress(address: string): { host: string; port: number } {
  if (address === "") throw new RpcError("dial tcp: missing address");
  try {
    const { host, port } = splitHostPort(address);
    return { host, port: parsePort(port) };
  } catch (error) {
    throw new RpcError(`dial tcp: ${(error as Error).message}`, { cause: error });
  }
}
