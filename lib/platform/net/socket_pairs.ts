/**
 * Combines an IPv6 socket and an IPv4 socket into one dual-stack socket.
 *
 * This is needed on Windows, and on Linux with `net.ipv6.bindv6only` set. On those systems, a socket bound to `::` is
 * IPv6-only by default. Neither Deno nor Node.js can override that default.
 */
import type { DatagramSocket, TcpConnection, TcpListener } from "./sockets.ts";
import { closeQuietly } from "./stream_io.ts";

const MAPPED = "::ffff:";

/** Like a dual-stack socket, the pair takes IPv4 targets in the form `::ffff:10.0.0.5`. */
export function pairDatagrams(v6: DatagramSocket, v4: DatagramSocket): DatagramSocket {
  return {
    receive(onPacket, onFailed) {
      v6.receive(onPacket, onFailed);
      v4.receive(onPacket, onFailed);
    },
    send(bytes, to) {
      if (!to.hostname.startsWith(MAPPED)) return v6.send(bytes, to);
      return v4.send(bytes, { ...to, hostname: to.hostname.slice(MAPPED.length) });
    },
    close() {
      closeQuietly(v6);
      closeQuietly(v4);
    },
  };
}

/** Avoids `Promise.race`, which would retain memory for every connection until the other listener accepts one. */
export function pairListeners(...listeners: readonly [TcpListener, TcpListener]): TcpListener {
  const idle = [...listeners];
  /** At most one entry for each listener. */
  const accepted: [TcpListener, TcpConnection | null][] = [];
  let wake = () => {};
  let isClosed = false;
  const ask = async (listener: TcpListener) => {
    const connection = await listener.accept();
    if (!isClosed) accepted.push([listener, connection]);
    else if (connection !== null) closeQuietly(connection);
    wake();
  };
  return {
    async accept() {
      for (const listener of idle.splice(0)) void ask(listener);
      if (accepted.length === 0 && !isClosed) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      if (isClosed) return null;
      const [listener, connection] = accepted.shift()!;
      idle.push(listener);
      return connection;
    },
    close() {
      isClosed = true;
      for (const listener of listeners) listener.close();
      for (const [, connection] of accepted.splice(0)) if (connection !== null) closeQuietly(connection);
    },
  };
}
