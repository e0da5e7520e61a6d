/** The low-level HTTP server behind the agent's API. It enforces connection limits, timeouts and buffer limits. */
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { acceptNext } from "./deno_tcp.ts";
import { bindListener } from "./bind_sockets.ts";
import type { HttpHandler, HttpLimits, HttpListener } from "../platform.ts";
import { addressOf, closeQuietly } from "./stream_io.ts";

/**
 * The maximum number of connections that get the full timeout to send a request. Any others are closed after
 * {@linkcode SHORT_MS} without a request. Otherwise, clients without a token could use a lot of memory: Deno's server
 * also accepts HTTP/2, and keeps up to 16 MiB of headers for each connection before the handler can check a token.
 */
const WAITING_MAX = 16;
const SHORT_MS = 1_000;

/** Deno's HTTP server on one accepted connection. */
interface HttpConnection {
  /** Waits for the next request. @returns null at the end of the connection. */
  nextRequest(): Promise<{ request: Request; respondWith(response: Response): Promise<void> } | null>;
  close(): void;
}

/**
 * Serves one accepted connection. `Deno.serve` has no limit for the number of connections, so a client could use up the
 * agent's file descriptors. Deno 2 still has `serveHttp`, but no type for it.
 */
const { serveHttp } = Deno as unknown as { serveHttp(connection: Deno.Conn): HttpConnection };

/** An HTTP server that limits the number of connections, the time for a request, and the size of unread answers. */
export class DenoHttpListener implements HttpListener {
  readonly port: number;
  readonly #listener: Deno.TcpListener;
  readonly #limits: HttpLimits;
  readonly #handler: HttpHandler;
  readonly #clock: Clock;
  /** The open connections. At most `limits.connectionsMax` entries. */
  readonly #open = new Set<HttpConnection>();
  /** The open connections without a current request. The connection that has waited longest comes first. */
  readonly #idle = new Set<HttpConnection>();
  /**
   * The sizes of the responses that clients may not have read yet, oldest first. A new request on a connection shows
   * that the client has read the previous response. At most one entry per open connection.
   */
  readonly #unread = new Map<HttpConnection, number>();

  /**
   * Starts the server.
   * @throws {TransportError} for example `listen tcp 127.0.0.1:7380: bind: address already in use`.
   */
  constructor(host: string, port: number, limits: HttpLimits, handler: HttpHandler, clock: Clock) {
    this.#listener = bindListener(host, port).listener;
    this.port = this.#listener.addr.port;
    this.#limits = limits;
    this.#handler = handler;
    this.#clock = clock;
    void this.#acceptAll();
  }

  get connectionCount(): number {
    return this.#open.size;
  }

  close(): void {
    closeQuietly(this.#listener);
    for (const connection of this.#open) this.#drop(connection);
  }

  async #acceptAll(): Promise<void> {
    const next = () => acceptNext(this.#listener);
    for (let conn = await next(); conn !== null; conn = await next()) {
      if (this.#open.size >= this.#limits.connectionsMax) {
        const [longestIdle] = this.#idle;
        if (longestIdle !== undefined) this.#drop(longestIdle);
      }
      if (this.#open.size >= this.#limits.connectionsMax) closeQuietly(conn);
      else void this.#serve(serveHttp(conn), addressOf(conn.remoteAddr).toString());
    }
  }

  /** Serves the requests on one connection, one at a time. */
  async #serve(connection: HttpConnection, remote: string): Promise<void> {
    const timer = new Timer(() => this.#drop(connection));
    this.#open.add(connection);
    try {
      for (;;) {
        this.#idle.add(connection);
        this.#clock.arm(timer, this.#idle.size > WAITING_MAX ? SHORT_MS : this.#limits.timeoutMs);
        const next = await connection.nextRequest();
        this.#idle.delete(connection);
        this.#unread.delete(connection);
        if (next === null) break;
        this.#clock.arm(timer, this.#limits.timeoutMs);
        const response = await this.#handler(next.request, () => this.#drop(connection), remote);
        if (response.headers.get("content-type") === "text/event-stream") this.#clock.disarm(timer);
        this.#makeRoom(connection, Number(response.headers.get("content-length")));
        await next.respondWith(response);
      }
    } catch {
      // The client has disconnected, did not send HTTP, or was too slow.
    }
    this.#clock.disarm(timer);
    this.#drop(connection);
  }

  /**
   * Records the size of an unread answer. If all unread answers together are too large, disconnects the clients with
   * the oldest ones.
   */
  #makeRoom(connection: HttpConnection, bytes: number): void {
    let sum = bytes;
    for (const size of this.#unread.values()) sum += size;
    for (const [oldest, size] of this.#unread) {
      if (sum <= this.#limits.unreadBytesMax) break;
      this.#drop(oldest);
      sum -= size;
    }
    this.#unread.set(connection, bytes);
  }

  #drop(connection: HttpConnection): void {
    this.#idle.delete(connection);
    this.#unread.delete(connection);
    if (this.#open.delete(connection)) closeQuietly(connection);
  }
}
