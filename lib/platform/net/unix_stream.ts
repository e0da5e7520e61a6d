/** Listens for RPC connections on a Unix socket. The socket file's permissions control which users can connect. */
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { listenError } from "../go_errors.ts";
import { acceptStreams } from "./deno_stream.ts";
import { QueuedConnection } from "./queued_connection.ts";
import type { StreamListener } from "../platform.ts";
import type { BlockPool } from "./send_queue.ts";
import { closeQuietly } from "./stream_io.ts";
import { fromStartDirectory } from "../files/working_directory.ts";

/** Listens on a Unix socket. @param mode the permissions of the socket file. */
export async function listenUnix(path: string, mode: number): Promise<StreamListener> {
  const target = fromStartDirectory(path);
  try {
    if (await isInUse(target)) throw new Deno.errors.AddrInUse("address already in use");
    return acceptUntilClosed(target, bindWithMode(target, mode));
  } catch (error) {
    throw listenError("unix", "", path, error);
  }
}

function acceptUntilClosed(path: string, listener: Deno.UnixListener): StreamListener {
  const open = (conn: Deno.UnixConn, pool: BlockPool) => new QueuedConnection(conn, `unix:${path}`, pool);
  const streams = acceptStreams(listener, 0, open);
  const created = identityOf(path);
  let isClosed = false;
  const close = () => {
    // Remove the file before closing the listener. Once the listener is closed, another agent can create its own file
    // at this path, and this agent would remove that file. The file may also have been replaced already.
    if (!isClosed && identityOf(path) === created) removeNow(path);
    isClosed = true;
    streams.close();
  };
  return { ...streams, close };
}

/**
 * Binds a socket in a new directory that only this user can enter, sets its mode, and moves it to `path`. So no other
 * user can connect before the mode is set. The move replaces an old socket file.
 */
function bindWithMode(path: string, mode: number): Deno.UnixListener {
  const directory = Deno.makeTempDirSync({ dir: dirname(path), prefix: "." });
  const socket = `${directory}/s`;
  let listener: Deno.UnixListener | undefined;
  try {
    listener = Deno.listen({ transport: "unix", path: socket });
    Deno.chmodSync(socket, mode);
    Deno.renameSync(socket, path);
    return listener;
  } catch (error) {
    if (listener !== undefined) closeQuietly(listener);
    removeNow(socket);
    throw error;
  } finally {
    removeNow(directory);
  }
}

/** Distinguishes a socket file from a later file with the same name. Undefined if there is none. */
function identityOf(path: string): string | undefined {
  const info = attempt(() => Deno.lstatSync(path));
  return info?.isSocket ? `${info.dev}:${info.ino}` : undefined;
}

/**
 * Removes a file or an empty directory, ignoring errors. Synchronous because a socket, unlike the agent's other files,
 * must be gone immediately.
 */
function removeNow(path: string): void {
  attempt(() => Deno.removeSync(path));
}

/** True if `path` must not be replaced: a process listens on the socket, or the file is not a socket. */
async function isInUse(path: string): Promise<boolean> {
  try {
    closeQuietly(await Deno.connect({ transport: "unix", path }));
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    // For a file that is not a socket, macOS reports ENOTSOCK, while Linux refuses the connection.
    if (error instanceof Error && error.message.includes("non-socket")) return true;
    if (!(error instanceof Deno.errors.ConnectionRefused)) throw error;
    return !Deno.lstatSync(path).isSocket;
  }
}
