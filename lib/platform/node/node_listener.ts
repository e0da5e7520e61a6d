/** Implements the gossip transport's TCP listener using `node:net`. */
import { createServer, type Socket } from "node:net";
import type { TcpListener } from "../net/sockets.ts";
import { NodeConnection, socketAddress } from "./node_connection.ts";
import { systemError } from "./system_error.ts";

/**
 * The maximum number of connections that wait for {@linkcode NodeListener.accept}. Node.js accepts connections at once,
 * so they wait here until the transport is started, and not in the system.
 */
const WAITING_MAX = 128;

export class NodeListener implements TcpListener {
  readonly #server = createServer({ allowHalfOpen: true }, (socket) => this.#onConnection(socket));
  readonly #waiting: NodeConnection[] = []; // At most WAITING_MAX entries.
  #accept: ((connection: NodeConnection | null) => void) | undefined = undefined;
  #isClosed = false;

  /** Rejects with the system's error. */
  static listen(host: string, port: number): Promise<NodeListener> {
    const listener = new NodeListener();
    return new Promise((resolve, reject) => {
      // After the start, an error means that one connection could not be accepted.
      listener.#server.on("error", (error) => reject(systemError(error)));
      // Without `exclusive`, node:cluster workers would share one socket.
      listener.#server.listen({ host, port, exclusive: true }, () => resolve(listener));
    });
  }

  get port(): number {
    return (this.#server.address() as { port: number }).port;
  }

  accept(): Promise<NodeConnection | null> {
    const next = this.#isClosed ? null : this.#waiting.shift();
    if (next !== undefined) return Promise.resolve(next);
    return new Promise((resolve) => {
      this.#accept = resolve;
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#server.close();
    for (const connection of this.#waiting.splice(0)) connection.close();
    this.#accept?.(null);
  }

  #onConnection(socket: Socket): void {
    const { remoteAddress, remotePort } = socket;
    // A missing address means that the peer has already reset the connection, as port scanners do.
    if (remoteAddress === undefined || this.#isClosed || this.#waiting.length === WAITING_MAX) {
      return void socket.destroy();
    }
    const connection = new NodeConnection(socket, socketAddress(remoteAddress, remotePort));
    if (this.#accept === undefined) this.#waiting.push(connection);
    else this.#accept(connection);
    this.#accept = undefined;
  }
}
