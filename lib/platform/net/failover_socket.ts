/**
 * Sends datagrams to a server whose host name resolves to several addresses, as `localhost` often does. The server may
 * be listening on only one address, so the socket fails over from one to the next.
 */
import { type ConnectedUdp, connectUdp } from "../process/c_sockets.ts";
import { pause } from "../waiting.ts";

/** The maximum number of addresses. It bounds the work for each datagram while the server is down. */
const HOSTS_MAX = 8;
/**
 * How long to wait for a remote host to refuse the first datagram. If the refusal comes later, the datagrams sent in
 * the meantime are lost.
 */
const REFUSAL_MS = 100;

/**
 * Uses one address until it refuses a datagram (ICMP "port unreachable"), and then moves on to the next. A datagram is
 * sent again only if it certainly did not arrive, so no server gets it twice.
 */
export class FailoverSocket {
  readonly #hosts: readonly string[];
  readonly #port: number;
  #socket: ConnectedUdp | undefined;
  #failures = 0;
  #isClosed = false;

  /** @param hosts IP literals, the preferred one first. */
  constructor(hosts: readonly string[], port: number) {
    this.#hosts = hosts.slice(0, HOSTS_MAX);
    this.#port = port;
  }

  /** Drops the datagram if all addresses refuse it. Do not call this method again before its promise has settled. */
  async send(bytes: Uint8Array): Promise<void> {
    for (let tries = 0; tries < this.#hosts.length && !this.#isClosed; tries++) {
      if (this.#socket?.send(bytes) ?? await this.#sendFirst(bytes)) return;
      this.#disconnect();
      this.#failures++;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  /** Connects, and sends. The socket has sent nothing else, so a refusal can only be about `bytes`. */
  async #sendFirst(bytes: Uint8Array): Promise<boolean> {
    this.#socket = connectUdp(this.#hosts[this.#failures % this.#hosts.length]!, this.#port);
    if (!this.#socket?.send(bytes) || this.#socket.wasRefused()) return false;
    // Wait only once for each address. Otherwise, datagrams would pile up while the server is down.
    if (this.#failures < this.#hosts.length) await pause(REFUSAL_MS);
    return !this.#isClosed && !this.#socket.wasRefused();
  }

  #disconnect(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }
}
