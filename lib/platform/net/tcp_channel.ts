/**
 * Sends requests to a peer one at a time over a persistent TCP connection. The server side is in exchange_server.ts.
 */
import type { Address } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { TransportError } from "../../base/errors.ts";
import type { FrameReader } from "../../base/ports.ts";
import type { StreamBudget, StreamShare } from "../../base/transport_limits.ts";
import { dialError, streamError, timeoutError } from "../go_errors.ts";
import type { Channel, FlowControl } from "./channel.ts";
import { CreditCounter, RECEIPT } from "./flow_control.ts";
import type { Connect, TcpConnection } from "./sockets.ts";
import { closeQuietly, MessageBuffer, writeAll } from "./stream_io.ts";

/** An exchange whose reply has not arrived yet. */
interface Pending {
  resolve(reply: Uint8Array): void;
  reject(error: Error): void;
  readonly flow: FlowControl;
  readonly credits: CreditCounter;
  receivedBytes: number;
}

export class TcpChannel implements Channel {
  readonly to: Address;
  hasConnected = false;
  readonly #connect: Connect;
  readonly #budget: StreamBudget;
  readonly #newFrameReader: () => FrameReader;
  readonly #closed = new AbortController();
  #stream: ReplyStream | undefined = undefined;

  constructor(to: Address, newFrameReader: () => FrameReader, connect: Connect, budget: StreamBudget) {
    this.to = to;
    this.#newFrameReader = newFrameReader;
    this.#connect = connect;
    this.#budget = budget;
  }

  async exchange(request: Uint8Array, flow: FlowControl): Promise<Uint8Array> {
    const stream = this.#stream;
    if (stream?.isOpen) {
      try {
        return await stream.exchange(request, flow);
      } catch (error) {
        // The server may close an idle connection while the request is in flight. If so, retry on a new connection.
        if (stream.hasPartialReply || this.#closed.signal.aborted) throw error;
      }
    }
    return await (await this.#open()).exchange(request, flow);
  }

  close(): void {
    this.#closed.abort();
    this.#stream?.close(timeoutError("read", `${this.to}`));
  }

  async #open(): Promise<ReplyStream> {
    const { signal } = this.#closed;
    const conn = await this.#connect(this.to, signal).catch((error) => {
      throw signal.aborted ? timeoutError("dial", `${this.to}`) : dialError(`${this.to}`, error);
    });
    if (signal.aborted) {
      closeQuietly(conn);
      throw timeoutError("dial", `${this.to}`);
    }
    this.hasConnected = true;
    this.#stream = new ReplyStream(conn, this.to, this.#newFrameReader, this.#budget);
    return this.#stream;
  }
}

/** One connection of a channel. It also reads while it is idle, and so ends as soon as the server closes its side. */
class ReplyStream {
  isOpen = true;
  readonly #conn: TcpConnection;
  readonly #to: Address;
  readonly #share: StreamShare;
  #pending: Pending | undefined = undefined;
  /** The last write. Writes are serialized and never reject. */
  #written: Promise<void> = Promise.resolve();

  constructor(conn: TcpConnection, to: Address, newFrameReader: () => FrameReader, budget: StreamBudget) {
    this.#conn = conn;
    this.#to = to;
    this.#share = budget.admit(to, () => this.close(this.#error("local", "too many open exchanges")));
    // Otherwise, the system would delay a request until the receipt before it is acknowledged.
    attempt(() => conn.setNoDelay(true));
    this.#readReplies(newFrameReader).catch((error) => this.close(streamError("read", `${to}`, error)));
  }

  get hasPartialReply(): boolean {
    return (this.#pending?.receivedBytes ?? 0) > 0;
  }

  exchange(request: Uint8Array, flow: FlowControl): Promise<Uint8Array> {
    if (!this.isOpen) return Promise.reject(this.#error("closed", "EOF"));
    const credits = new CreditCounter(flow.windowBytes);
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject, flow, credits, receivedBytes: 0 };
      this.#write(request);
    });
  }

  /** Idempotent. @param error rejects the exchange in progress. */
  close(error: TransportError): void {
    this.isOpen = false;
    closeQuietly(this.#conn);
    this.#share.close();
    this.#pending?.reject(error);
  }

  async #readReplies(newFrameReader: () => FrameReader): Promise<void> {
    for (;;) {
      const buffer = new MessageBuffer();
      const reader = newFrameReader();
      const onRead = () => this.#onRead(buffer.received, reader.announcedBytes ?? 0);
      const end = await buffer.readFrom(this.#conn, reader, this.#share, onRead);
      if (end === "over limit") return this.close(this.#error("local", "too many buffered bytes"));
      if (end !== "complete" || this.#pending === undefined) return this.close(this.#error("closed", "EOF"));
      this.#pending.resolve(buffer.message);
      this.#pending = undefined;
      this.#write(RECEIPT);
    }
  }

  #onRead(receivedBytes: number, replyBytes: number): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    const windowBytes = pending.flow.onBytes(receivedBytes - pending.receivedBytes);
    pending.receivedBytes = receivedBytes;
    const credit = pending.credits.next(receivedBytes, replyBytes, windowBytes);
    if (credit !== undefined) this.#write(credit);
  }

  #write(bytes: Uint8Array): void {
    this.#written = this.#written
      .then(() => writeAll(this.#conn, bytes))
      .catch((error) => this.close(streamError("write", `${this.#to}`, error)));
  }

  #error(kind: "local" | "closed", text: string): TransportError {
    return new TransportError(kind, `read tcp ${this.#to}: ${text}`);
  }
}
