/** Connections to statsd and statsite. See interfaces.md 8. */
import { parsePort, splitHostPort } from "../../base/host_port.ts";
import type { DatagramSender, Platform, StreamConnection } from "../../platform/platform.ts";
import type { MetricTarget, MetricTargetOptions } from "./metric_sender.ts";

/** The maximum size of a datagram, so that it fits into one Ethernet packet. */
const STATSD_PACKET_BYTES_MAX = 1_400;
/** The time after which the host name of a statsd server is resolved again. */
const STATSD_RESOLVE_MS = 60_000;
const STATSITE_PIECE_BYTES_MAX = 65_536;
/** The maximum number of bytes that wait for a slow statsite server. Further lines are dropped. */
const STATSITE_WAITING_BYTES_MAX = 1_048_576;
/** The time limit for connecting to a statsite server. */
const STATSITE_DIAL_MS = 5_000;

/** Describes how to send metrics to a statsd server over UDP. @param address `host:port`. */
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
 * Sends to a statsd server. UDP does not report that the server has moved, so its name is resolved again from time to
 * time. If that fails, the old address stays.
 */
class DatagramTarget implements MetricTarget {
  readonly isBroken = false;
  readonly #host: string;
  readonly #port: number;
  readonly #platform: Platform;
  /** The addresses of the current socket, the preferred one first. */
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
   * Resolves the host name, and opens a socket unless the only address is unchanged. With several addresses, the new
   * socket returns to the preferred one: the old socket may have failed over to an address that silently drops datagrams.
   */
  async connect(): Promise<void> {
    this.#resolvedMs = this.#platform.clock.nowMs();
    const found = await this.#platform.resolveHost(this.#host);
    // The order can differ at each resolution, but the metrics should stay with one server.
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

/** A connection to a statsite server. The server sends nothing, so reading only detects that the connection is lost. */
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
