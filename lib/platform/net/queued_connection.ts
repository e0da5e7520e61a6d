/** Adds a send queue to a TCP or Unix socket connection. Used for RPC and metrics. */
import { attempt } from "../../base/attempt.ts";
import type { StreamConnection } from "../platform.ts";
import { type BlockPool, SendQueue } from "./send_queue.ts";
import type { Connection, TcpConnection } from "./sockets.ts";
import { addressOf, closeQuietly } from "./stream_io.ts";

/**
 * The initial and maximum sizes of the read buffer. Most clients send little data. The buffer doubles when a read fills
 * it, and returns to its initial size after two short reads, since one may just be the end of a large request.
 */
const READ_BYTES_FIRST = 4 * 1024;
const READ_BYTES_MAX = 64 * 1024;

/** A connection over TCP or a Unix socket, with a send queue. */
export class QueuedConnection implements StreamConnection {
  readonly remote: string;
  readonly localHost: string | undefined;
  readonly #conn: Connection;
  readonly #queue: SendQueue;
  #readBuffer = new Uint8Array(READ_BYTES_FIRST);
  #lastReadBytes = 0;
  #writing = false;
  /** Resolves when the OS is done with the last write, which can be long after closing: see pending_writes.ts. */
  #written: Promise<void> = Promise.resolve();
  /** Exists only while somebody waits for it, which is rare. */
  #drained: Promise<void> | undefined = undefined;
  #onDrained: (() => void) | undefined = undefined;
  #broken = false;
  #onClosed: () => void = () => {};
  readonly #closed = new Promise<void>((resolve) => {
    this.#onClosed = resolve;
  });

  /** @param pool provides the memory blocks of the send queue. */
  constructor(conn: Connection, remote: string, pool: BlockPool, localHost?: string) {
    this.localHost = localHost;
    this.#conn = conn;
    this.#queue = new SendQueue(pool);
    this.remote = remote;
  }

  static overTcp(conn: TcpConnection, pool: BlockPool): QueuedConnection {
    // Send small replies at once, because a client waits for them. Keep-alive detects clients that lost the network. On
    // macOS, this fails if the peer has reset the connection. The next read or write reports the reset, too.
    attempt(() => {
      conn.setNoDelay(true);
      conn.setKeepAlive(true);
    });
    return new QueuedConnection(
      conn,
      addressOf(conn.remoteAddr).toString(),
      pool,
      conn.localAddr.hostname,
    );
  }

  get queuedBytes(): number {
    return this.#queue.length;
  }

  get isClosed(): boolean {
    return this.#broken;
  }

  async read(): Promise<Uint8Array | null> {
    if (this.#broken) return null;
    try {
      const count = await this.#conn.read(this.#readBuffer);
      if (count === null) return null;
      const bytes = this.#readBuffer.subarray(0, count);
      this.#resizeReadBuffer(count);
      return bytes;
    } catch {
      return null;
    }
  }

  write(bytes: Uint8Array): number {
    if (this.#broken) return 0;
    this.#queue.add(bytes);
    if (!this.#writing) this.#written = this.#writeAll();
    return this.#queue.length;
  }

  drained(): Promise<void> {
    if (!this.#writing) return Promise.resolve();
    this.#drained ??= new Promise((resolve) => {
      this.#onDrained = resolve;
    });
    return this.#drained;
  }

  close(): void {
    if (this.#broken) return;
    this.#broken = true;
    this.#queue.clear();
    closeQuietly(this.#conn);
    this.#endWriting();
    this.#onClosed();
  }

  async released(): Promise<void> {
    await this.#closed;
    await this.#written;
  }

  #resizeReadBuffer(count: number): void {
    const size = this.#readBuffer.length;
    if (count === size && size < READ_BYTES_MAX) this.#readBuffer = new Uint8Array(size * 2);
    else if (size > READ_BYTES_FIRST && Math.max(count, this.#lastReadBytes) < size / 8) {
      this.#readBuffer = new Uint8Array(READ_BYTES_FIRST);
    }
    this.#lastReadBytes = count;
  }

  async #writeAll(): Promise<void> {
    this.#writing = true;
    // Yield to the caller first, so that its writes are batched into one system call per block of the queue.
    await undefined;
    try {
      while (this.#queue.length > 0 && !this.#broken) {
        const count = await this.#conn.write(this.#queue.front());
        if (!this.#broken) this.#queue.consume(count);
      }
    } catch {
      this.close();
    }
    this.#endWriting();
  }

  #endWriting(): void {
    this.#writing = false;
    this.#onDrained?.();
    this.#drained = undefined;
    this.#onDrained = undefined;
  }
}
