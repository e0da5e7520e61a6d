/** Opens and accepts TCP connections using Deno's networking API. */
import { pause } from "../waiting.ts";
import type { Connect, TcpListener } from "./sockets.ts";
import { closeQuietly } from "./stream_io.ts";

/** Pause after a failed accept, which usually means that no file descriptor is free. */
const ACCEPT_PAUSE_MS = 50;
/**
 * The error codes for a connection that the peer has reset before it was accepted. macOS reports EINVAL. There is no
 * pause after these errors. With a pause, a host that connects and resets 20 times per second could keep out all other
 * hosts.
 */
const RESET_CODES: readonly unknown[] = [
  "ENOTCONN",
  "ECONNABORTED",
  Deno.build.os === "darwin" ? "EINVAL" : "",
];

/**
 * Deno 2.9 can accept hundreds of waiting connections before it reads from any of them. Without a short pause, a flood
 * would evict a connection whose request has already arrived.
 */
const ACCEPTS_PER_PAUSE = 32;

/** Waits for the next connection. Tries again after an error. @returns null once the listener is closed. */
export async function acceptNext<Conn extends Deno.Conn>(
  listener: { accept(): Promise<Conn> },
): Promise<Conn | null> {
  for (;;) {
    try {
      return await listener.accept();
    } catch (error) {
      if (error instanceof Deno.errors.BadResource) return null;
      if (RESET_CODES.includes((error as { code?: unknown }).code)) continue;
      await pause(ACCEPT_PAUSE_MS);
    }
  }
}

/**
 * `Deno.connect` calls `throwIfAborted` even after it has connected, and then never closes the socket. It therefore gets a
 * signal that cancels the attempt, but doesn't throw.
 */
export const connect: Connect = async ({ host: hostname, port }, signal) => {
  signal.throwIfAborted();
  const quiet = new AbortController();
  quiet.signal.throwIfAborted = () => {};
  const cancel = () => quiet.abort();
  signal.addEventListener("abort", cancel);
  try {
    const conn = await Deno.connect({ hostname, port, signal: quiet.signal });
    if (signal.aborted) closeQuietly(conn);
    return conn;
  } finally {
    signal.removeEventListener("abort", cancel);
    signal.throwIfAborted();
  }
};

/** Listens for the gossip transport. */
export function listen(hostname: string, port: number): Promise<TcpListener & { readonly port: number }> {
  return new Promise((resolve) => {
    const listener = Deno.listen({ hostname, port });
    resolve({ ...tcpListener(listener), port: listener.addr.port });
  });
}

/** The listener of the gossip transport. */
export function tcpListener(listener: Deno.TcpListener): TcpListener {
  let count = 0;
  return {
    async accept() {
      if (++count % ACCEPTS_PER_PAUSE === 0) await pause(1);
      return await acceptNext(listener);
    },
    close: () => closeQuietly(listener),
  };
}
