/** Helpers for reading and writing individual messages on a TCP connection. */
import type { FrameReader } from "../../base/ports.ts";
import { Address } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import type { Connection, SocketAddress, TcpConnection } from "./sockets.ts";
import type { StreamShare } from "../../base/transport_limits.ts";

/** Initial buffer size. Enough for a ping. */
const FIRST_BYTES = 4096;
/**
 * The part of a message that must arrive before the buffer grows to the announced length. Otherwise, a sender could
 * announce long messages, send little, and so fill the memory.
 */
const TRUSTED_PART = 1 / 8;
/** Maximum number of bytes per read or write, so that a long message does not delay the other streams. */
const BLOCK_BYTES = 64 * 1024;

/** How reading a message ended. */
export type ReadEnd = "complete" | "end of stream" | "over limit" | "released";

/** A growing buffer for one message. A {@linkcode StreamBudget} limits the total size of large buffers. */
export class MessageBuffer {
  #bytes: Uint8Array<ArrayBuffer> = EMPTY;
  #received = 0;
  #messageBytes = 0;

  /** Number of bytes received so far, including bytes after the message. */
  get received(): number {
    return this.#received;
  }

  /** The message. Valid after {@linkcode readFrom} returned "complete" and until {@linkcode release}. */
  get message(): Uint8Array {
    return this.#bytes.subarray(0, this.#messageBytes);
  }

  /**
   * Reads until `reader` finds the end of the message.
   *
   * @param onRead called after each read, when `reader` has seen its bytes.
   * @throws the errors of `conn.read`. {@linkcode received} then counts the bytes that arrived before the error.
   */
  async readFrom(
    conn: Connection,
    reader: FrameReader,
    share: StreamShare,
    onRead?: () => void,
  ): Promise<ReadEnd> {
    for (;;) {
      if (this.#received === this.#bytes.length && !this.#grow(share, reader)) {
        return "over limit";
      }
      const blockBytes = Math.max(BLOCK_BYTES, reader.trustedBytes ?? 0);
      const count = await conn.read(this.#bytes.subarray(this.#received, this.#received + blockBytes));
      if (count === null) return "end of stream";
      // The read can succeed even if the stream was closed meanwhile.
      if (this.#bytes === EMPTY) return "released";
      this.#received += count;
      share.onTransferred(count);
      this.#messageBytes = reader.scan(this.#bytes, this.#received);
      onRead?.();
      if (this.#messageBytes > 0) return "complete";
    }
  }

  /** Frees the buffer, and removes its size from the {@linkcode StreamBudget}. */
  release(share: StreamShare): void {
    this.#bytes = EMPTY;
    this.#messageBytes = 0;
    share.resize(0);
  }

  #grow(share: StreamShare, { announcedBytes = 0, trustedBytes = 0 }: FrameReader): boolean {
    const trustedMax = Math.max(trustedBytes, this.#received / TRUSTED_PART);
    const isTrusted = announcedBytes > this.#received && announcedBytes <= trustedMax;
    const capacity = isTrusted ? announcedBytes : Math.max(FIRST_BYTES, this.#bytes.length * 2);
    if (!share.resize(capacity)) return false;
    const grown = new Uint8Array(capacity);
    grown.set(this.#bytes.subarray(0, this.#received));
    this.#bytes = grown;
    return true;
  }
}

const EMPTY = new Uint8Array(0);

/**
 * Writes all of `bytes`, at most {@linkcode BLOCK_BYTES} at a time.
 * @param share is notified of the progress and of the end.
 */
export async function writeAll(conn: Connection, bytes: Uint8Array, share?: StreamShare): Promise<void> {
  for (let written = 0; written < bytes.length;) {
    const count = await conn.write(bytes.subarray(written, written + BLOCK_BYTES));
    written += count;
    share?.onTransferred(count);
  }
  share?.endWrite();
}

/** Closes a resource that may already be closed. */
export function closeQuietly(resource: { close(): void }): void {
  attempt(() => resource.close());
}

/** Converts the runtime's form of an address. `::ffff:10.0.0.5` becomes `10.0.0.5`. */
export function addressOf({ hostname, port }: SocketAddress): Address {
  return Address.fromHost(hostname, port);
}

/** Returns the addresses of both ends as `local->remote`, as in Go's error texts. */
export function pathOf(conn: TcpConnection): string {
  return `${addressOf(conn.localAddr)}->${addressOf(conn.remoteAddr)}`;
}
