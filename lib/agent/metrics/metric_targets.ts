/** Connections to statsd and statsite. See interfaces.md 8. */
import { parsePort, splitHostPort } from "../../base/host_port.ts";
import type { DatagramSender, Platform, StreamConnection } from "../../platform/platform.ts";
import type { MetricTarget, MetricTargetOptions } from "./metric_sender.ts";

/** Maximum size of a statsd datagram, chosen to fit in one Ethernet frame. */
const STATSD_PACKET_BYTES_MAX = 1_400;
/** How often to re-resolve the statsd server's hostname. */
const STATSD_RESOLVE_MS = 60_000;
const STATSITE_PIECE_BYTES_MAX = 65_536;
/** Maximum number of bytes to queue for a slow statsite server. Beyond this, lines are dropped. */
const STATSITE_WAITING_BYTES_MAX = 1_048_576;
/** The time limit for connecting to a statsite server. */
const STATSITE_DIAL_MS = 5_000;

/** Describes how to send metrics over UDP to the statsd server at `address` (`host:port`). */
export function statsd(address: string, platform: Platform): MetricTargetOptions {
  return {
    name: `statsd at ${address}`,
    pieceBytesMax: STATSD_PACKET_BYTES_MAX,
    async open() {
      const target = new DatagramTarget(address, platform);
      await target.connect();
      return target;
    },
  };
}

/** Describes how to send metrics to a statsite server over TCP. @param address `host:port`. */
export function statsite(address: string, platform: Platform): MetricTargetOptions {
  return {
    name: `statsite at ${address}`,
    pieceBytesMax: STATSITE_PIECE_BYTES_MAX,
    async open() {
      const { host, port } = splitHostPort(address);
      return new StreamTarget(await platform.dialStream(host, parsePort(port), STATSITE_DIAL_MS));
    },
  };
}

/**
 * Sends metrics to a statsd server. UDP gives no indication that the server has moved, so the hostname is re-resolved
 * periodically. If a lookup fails, the old address is kept.
 */
class DatagramTarget implements MetricTarget {
  readonly isBroken = false;
  readonly #host: string;
  readonly #port: number;
  readonly #platform: Platform;
  /** The current socket's destination addresses, in order of preference. */
  #ips: readonly string[] = [];
  #socket: DatagramSender | undefined;
  #resolvedMs = 0;
  #isClosed = false;

  constructor(address: string, platform: Platform) {
    const { host, port } = splitHostPort(address);
    this.#host = host === "" ? "127.0.0.1" : host;
    this.#port = parsePort(port);
    this.#platform = platform;
  }

  /**
   * Resolves the hostname and opens a new socket, unless the server has only one address and that address is unchanged.
   *
   * If the server has several addresses, the socket is always replaced. The old socket may have failed over to an
   * address that silently drops datagrams, and a new socket starts with the preferred address again.
   */
  async connect(): Promise<void> {
    this.#resolvedMs = this.#platform.clock.nowMs();
    const found = await this.#platform.resolveHost(this.#host);
    // DNS may reorder the addresses on each lookup. Keep the previous order, so that metrics go to the same server.
    const ips = [...new Set([...this.#ips.filter((ip) => found.includes(ip)), ...found])];
    if (ips.length === 1 && this.#ips.length === 1 && ips[0] === this.#ips[0]) return;
    const socket = await this.#platform.openDatagrams(ips, this.#port);
    if (this.#isClosed) return socket.close();
    this.#release();
    this.#ips = ips;
    this.#socket = socket;
  }

  send(bytes: Uint8Array): void {
    this.#socket?.send(bytes);
    if (this.#platform.clock.nowMs() - this.#resolvedMs >= STATSD_RESOLVE_MS) this.connect().catch(() => {});
  }

  close(): void {
    this.#isClosed = true;
    this.#release();
  }

  #release(): void {
    const socket = this.#socket;
    void socket?.drained().then(() => socket.close());
  }
}

/** A connection to a statsite server. The server never sends data, so we read only to detect a lost connection. */
class StreamTarget implements MetricTarget {
  readonly #stream: StreamConnection;
  #isBroken = false;

  constructor(stream: StreamConnection) {
    this.#stream = stream;
    void this.#watch();
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  send(bytes: Uint8Array): void {
    if (this.#stream.queuedBytes <= STATSITE_WAITING_BYTES_MAX) this.#stream.write(bytes);
  }

  close(): void {
    void this.#stream.drained().then(() => this.#stream.close());
  }

  async #watch(): Promise<void> {
    while (await this.#stream.read() !== null);
    this.#isBroken = true;
  }
}
