/** Accepts TCP connections for RPC and metrics. */
import { acceptNext } from "./deno_tcp.ts";
import { bindListener } from "./bind_sockets.ts";
import type { StreamConnection, StreamListener } from "../platform.ts";
import { QueuedConnection } from "./queued_connection.ts";
import { BlockPool } from "./send_queue.ts";
import { closeQuietly } from "./stream_io.ts";

/**
 * Accepts connections. Their send queues share a pool of memory blocks.
 * @param port the TCP port; 0 for a Unix socket.
 */
export function acceptStreams<Conn extends Deno.Conn>(
  listener: { accept(): Promise<Conn>; close(): void },
  port: number,
  open: (conn: Conn, pool: BlockPool) => StreamConnection,
): StreamListener {
  const pool = new BlockPool();
  return {
    port,
    async accept() {
      const conn = await acceptNext(listener);
      return conn === null ? null : open(conn, pool);
    },
    close: () => closeQuietly(listener),
  };
}

/** Listens on a TCP port. @throws {TransportError} `listen tcp 127.0.0.1:7373: bind: address already in use`. */
export function listenStream(host: string, port: number): StreamListener {
  const { listener } = bindListener(host, port);
  return acceptStreams(listener, listener.addr.port, QueuedConnection.overTcp);
}
