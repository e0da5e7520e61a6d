/**
 * Implements flow control for channels (persistent request/reply connections). In addition to requests, the client
 * sends two kinds of control message. See protocol.md D.16.
 *
 * ```
 * credit    count:u32be    the server may send this many more reply bytes (only if the request specified a window)
 * receipt   00             the whole reply has arrived, and another request may follow
 * ```
 *
 * The client never grants more credit than the reply needs. Otherwise, the server could mistake a leftover credit
 * message for the receipt.
 */
import { readU32, writeU32 } from "../../base/bytes.ts";
import type { StreamShare } from "../../base/transport_limits.ts";
import { endOfStream } from "../go_errors.ts";
import type { Connection } from "./sockets.ts";

const CREDIT_BYTES = 4;
export const RECEIPT: Uint8Array = new Uint8Array(1);

/** Tracks the credit granted for one reply, and decides when to grant more. */
export class CreditCounter {
  #allowedBytes: number;

  /** @param windowBytes the window specified in the request; 0 for no limit. */
  constructor(windowBytes: number) {
    this.#allowedBytes = windowBytes || Infinity;
  }

  /** @returns the credit to send; undefined while the server still has credit for most of the window. */
  next(receivedBytes: number, replyBytes: number, windowBytes: number): Uint8Array | undefined {
    const count = Math.min(receivedBytes + windowBytes, replyBytes) - this.#allowedBytes;
    if (count <= 0 || this.#allowedBytes - receivedBytes > 0.75 * windowBytes) return undefined;
    this.#allowedBytes += count;
    const credit = new Uint8Array(CREDIT_BYTES);
    writeU32(credit, 0, count);
    return credit;
  }
}

/**
 * Writes a reply as fast as the credits allow.
 * @param windowBytes the window specified in the request; 0 for no limit.
 */
export async function writeWithCredits(
  conn: Connection,
  reply: Uint8Array,
  windowBytes: number,
  share: StreamShare,
): Promise<void> {
  let allowedBytes = windowBytes || Infinity;
  for (let written = 0; written < reply.length;) {
    while (written === allowedBytes) allowedBytes += await readCredit(conn);
    const count = await conn.write(reply.subarray(written, allowedBytes));
    written += count;
    share.onTransferred(count);
  }
  share.endWrite();
}

/** @returns false if the client has closed the connection instead. */
export async function readReceipt(conn: Connection): Promise<boolean> {
  return await conn.read(new Uint8Array(RECEIPT.length)) !== null;
}

async function readCredit(conn: Connection): Promise<number> {
  const credit = new Uint8Array(CREDIT_BYTES);
  for (let length = 0; length < CREDIT_BYTES;) {
    const count = await conn.read(credit.subarray(length));
    if (count === null) throw endOfStream();
    length += count;
  }
  return readU32(credit, 0);
}
