/** Adapts `node:net` sockets to Deno's connection interface. */
import { connect as connectSocket, type NetConnectOpts, type Socket } from "node:net";
import type { Connect, SocketAddress, TcpConnection } from "../net/sockets.ts";
import { systemError } from "./system_error.ts";

/** A pull-based connection. Node.js reads ahead: at most its `highWaterMark` (16 or 64 KiB) and one block of 64 KiB. */
export class NodeConnection implements TcpConnection {
  // Stored here because a closed socket no longer reports its addresses.
  readonly localAddr: SocketAddress;
  readonly remoteAddr: SocketAddress;
  readonly #socket: Socket;
  #fault: Error | undefined = undefined;
  /** Continues the read in progress. */
  #wake: () => void = () => {};

  /**
   * @param socket was opened with `allowHalfOpen`: the peer can end its direction and still receive a reply.
   * @param remoteAddr the peer. A socket does not know it any more when the peer has reset the connection.
   */
  constructor(socket: Socket, remoteAddr: SocketAddress) {
    this.#socket = socket;
    this.localAddr = socketAddress(socket.localAddress, socket.localPort);
    this.remoteAddr = remoteAddr;
    const wake = () => this.#wake();
    socket.on("readable", wake).on("end", wake).on("close", wake).on("error", (error) => {
      this.#fault = systemError(error);
    });
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    for (;;) {
      // If no data is buffered, this call lets the socket notice the end of the stream.
      const chunk: Uint8Array | null = this.#socket.read(
        Math.min(buffer.length, this.#socket.readableLength),
      );
      if (chunk !== null) {
        buffer.set(chunk);
        return chunk.length;
      }
      if (this.#socket.readableEnded) return null;
      if (this.#socket.destroyed) throw this.#fault ?? new Error("the connection is closed");
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  write(bytes: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (error) => error ? reject(systemError(error)) : resolve(bytes.length));
    });
  }

  closeWrite(): Promise<void> {
    return new Promise((resolve) => this.#socket.end(resolve));
  }

  close(): void {
    this.#socket.destroy();
  }

  setNoDelay(isOn: boolean): void {
    this.#socket.setNoDelay(isOn);
  }

  setKeepAlive(isOn: boolean): void {
    this.#socket.setKeepAlive(isOn);
  }
}

/** Removes the zone from a link-local address: `fe80::1%eth0` becomes `fe80::1`. */
export function socketAddress(address = "", port = 0): SocketAddress {
  const zone = address.indexOf("%");
  return { hostname: zone < 0 ? address : address.slice(0, zone), port };
}

export const connectTcp: Connect = ({ host, port }, signal) =>
  open({ host, port, allowHalfOpen: true }, socketAddress(host, port), signal);

export function connectUnix(path: string): Promise<NodeConnection> {
  return open({ path, allowHalfOpen: true }, socketAddress());
}

function open(options: NetConnectOpts, peer: SocketAddress, signal?: AbortSignal): Promise<NodeConnection> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const socket = connectSocket(options);
    const abort = () => socket.destroy(new Error("operation canceled"));
    const onFailed = (error: Error) => {
      signal?.removeEventListener("abort", abort);
      reject(systemError(error));
    };
    signal?.addEventListener("abort", abort);
    socket.once("error", onFailed).once("connect", () => {
      signal?.removeEventListener("abort", abort);
      socket.off("error", onFailed);
      resolve(new NodeConnection(socket, peer));
    });
  });
}
