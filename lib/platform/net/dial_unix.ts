/** Opens connections to Unix sockets. */
import { fromStartDirectory } from "../files/working_directory.ts";
import { dialError } from "../go_errors.ts";
import type { StreamConnection } from "../platform.ts";
import { QueuedConnection } from "./queued_connection.ts";
import { BlockPool } from "./send_queue.ts";

/** Connects to a Unix socket. @throws {TransportError} `dial unix PATH: connect: no such file or directory`. */
export async function dialUnix(path: string): Promise<StreamConnection> {
  try {
    const conn = await Deno.connect({ transport: "unix", path: fromStartDirectory(path) });
    return new QueuedConnection(conn, `unix:${path}`, new BlockPool());
  } catch (error) {
    throw dialError(path, error, "unix");
  }
}
