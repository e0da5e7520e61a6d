/**
 * The low-level socket interfaces used by the gossip transport and RPC. They are modeled on Deno's sockets;
 * lib/platform/node provides adapters for Node.js.
 */

/** A socket address in the runtime's format. An IPv4 address may appear as `::ffff:10.0.0.5`. */
export interface SocketAddress {
  readonly hostname: string;
  readonly port: number;
}

/** A connection over TCP or a Unix socket. */
export interface Connection {
  /** Reads at least one byte into `buffer`. @returns the number of bytes; null at the end of the stream. */
  read(buffer: Uint8Array): Promise<number | null>;
  /** Writes some of `bytes`, which must not change until the promise settles. @returns the number of written bytes. */
  write(bytes: Uint8Array): Promise<number>;
  /** Closes the connection at once. Reads and writes in progress fail. */
  close(): void;
}

export interface TcpConnection extends Connection {
  readonly localAddr: SocketAddress;
  readonly remoteAddr: SocketAddress;
  /** Tells the peer that no more bytes follow. */
  closeWrite(): Promise<void>;
  setNoDelay(isOn: boolean): void;
  setKeepAlive(isOn: boolean): void;
}

export interface TcpListener {
  /** Waits for the next connection. @returns null after {@linkcode close}. */
  accept(): Promise<TcpConnection | null>;
  close(): void;
}

export interface DatagramSocket {
  /**
   * Receives datagrams until the socket is closed.
   * @param onPacket `bytes` is valid only during the call. If it throws, the error is reported and receiving continues.
   * @param onFailed called for each failed receive.
   */
  receive(onPacket: (bytes: Uint8Array, from: SocketAddress) => void, onFailed: () => void): void;
  /** Sends a datagram. `bytes` must not change until the promise settles. */
  send(bytes: Uint8Array, to: DatagramTarget): Promise<unknown>;
  close(): void;
}

export interface DatagramTarget extends SocketAddress {
  readonly transport: "udp";
}

/** The address families that a socket can send to. `dual` means both. */
export type AddressFamilies = "v4" | "v6" | "dual";

/** Connects to a TCP port of an IP address. Rejects with the system's error, or when `signal` is aborted. */
export type Connect = (to: { host: string; port: number }, signal: AbortSignal) => Promise<TcpConnection>;

/** As in Go, each of these two addresses means all IPv4 and all IPv6 addresses of this host. */
export const WILDCARD_V4 = "0.0.0.0";
export const WILDCARD_V6 = "::";
/** `0.0.0.0` as an IPv6 address. Binding it fails with EINVAL where a socket bound to `::` is IPv6-only. */
export const WILDCARD_MAPPED = "::ffff:0.0.0.0";
/** Maximum number of attempts to find a port that is free for both TCP and UDP, when the system chooses the port. */
export const PORT_TRIES = 16;
