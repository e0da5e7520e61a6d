/** The client side of gossip streams. Connects to a peer, sends one request and waits for the reply, if any. */
import type { Address } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import type { ExchangeSink } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { StreamShare } from "../../base/transport_limits.ts";
import { attempt } from "../../base/attempt.ts";
import { CLOSED_TEXT, dialError, endOfStream, streamError, timeoutError } from "../go_errors.ts";
import type { ExchangeContext } from "./exchange_context.ts";
import { KeepableConnection } from "./idle_stream.ts";
import { PendingWrite } from "./pending_writes.ts";
import type { Connect, TcpConnection } from "./sockets.ts";
import { closeQuietly, MessageBuffer, pathOf, writeAll } from "./stream_io.ts";

const TOO_MANY_TEXT = "too many open exchanges";

export interface ExchangeClientOptions extends ExchangeContext {
  readonly connect: Connect;
}

/** Runs outbound exchanges. A {@linkcode StreamBudget} limits their number and their memory. */
export class ExchangeClient {
  readonly #context: ExchangeClientOptions;
  /**
   * All open exchanges. The budget covers only those still waiting for a reply. Callers that keep connections open
   * after the reply must limit their number themselves.
   */
  readonly #exchanges = new Set<OutboundExchange>();
  #closed = false;

  constructor(context: ExchangeClientOptions) {
    this.#context = context;
  }

  /**
   * Starts an exchange. Reports the reply or the error to `sink`, after this method has returned.
   *
   * @param timeoutMs the time limit for connecting, sending and reading together.
   */
  open(to: Address, request: Uint8Array, timeoutMs: number, sink: ExchangeSink): void {
    if (this.#closed) return this.#refuse(to, CLOSED_TEXT, sink);
    const exchange = new OutboundExchange(to, timeoutMs, this.#context);
    if (!exchange.share.beginWrite(request.length)) {
      exchange.end();
      return this.#refuse(to, TOO_MANY_TEXT, sink);
    }
    this.#exchanges.add(exchange);
    void this.#run(exchange, request, sink);
  }

  /** Ends all exchanges. Their callbacks are not called. Later exchanges fail with an error. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const exchange of this.#exchanges) exchange.abandon();
  }

  async #run(exchange: OutboundExchange, request: Uint8Array, sink: ExchangeSink): Promise<void> {
    // Let open() return first, because no callback may be called before that.
    await undefined;
    try {
      const reply = await exchange.run(request, sink).catch((error) => {
        if (error instanceof TransportError) return error;
        throw error;
      });
      if (this.#closed) return;
      if (reply instanceof TransportError) return sink.onError(reply);
      sink.onReply(reply, exchange.keepable);
      await exchange.watch();
    } catch (error) {
      this.#context.faults.report(error);
    } finally {
      exchange.end();
      this.#exchanges.delete(exchange);
    }
  }

  #refuse(to: Address, why: string, sink: ExchangeSink): void {
    queueMicrotask(() => {
      try {
        sink.onError(new TransportError("local", `dial tcp ${to}: ${why}`));
      } catch (error) {
        this.#context.faults.report(error);
      }
    });
  }
}

/**
 * One outbound exchange: connects, sends the request and reads the reply. All three steps have one common deadline. At
 * the deadline, the exchange fails and the connection is closed.
 */
class OutboundExchange {
  readonly #to: Address;
  readonly #context: ExchangeClientOptions;
  /** Charges the request to the budget. Call `share.beginWrite` before {@linkcode run}. */
  readonly share: StreamShare;
  readonly #buffer = new MessageBuffer();
  readonly #dial = new AbortController();
  readonly #deadline = new Timer(() => this.interrupt());
  readonly #write = new PendingWrite();
  #interrupted = false;
  #isEvicted = false;
  #conn: TcpConnection | undefined = undefined;
  /** The connection of this exchange. The caller can keep it open after the reply. Undefined before the reply. */
  keepable: KeepableConnection | undefined = undefined;

  constructor(to: Address, timeoutMs: number, context: ExchangeClientOptions) {
    this.#to = to;
    this.#context = context;
    this.share = context.budget.admit(to, () => this.#onEvicted());
    context.clock.arm(this.#deadline, Math.max(0, timeoutMs));
  }

  /** Ends the exchange immediately. {@linkcode run} then throws a {@linkcode TransportError}. */
  interrupt(): void {
    if (this.#interrupted) return;
    this.#interrupted = true;
    this.#dial.abort();
    if (this.#conn !== undefined) closeQuietly(this.#conn);
    this.#write.interrupt();
  }

  /**
   * Ends the exchange immediately. If the connection has stayed open after the reply, the callback for its end is not
   * called.
   */
  abandon(): void {
    this.keepable?.drop();
    this.interrupt();
  }

  /**
   * Waits for the end of a connection that the caller keeps open after the reply. Such a connection has no deadline,
   * and does not count in the {@linkcode StreamBudget}.
   */
  async watch(): Promise<void> {
    if (this.keepable?.isKeptOpen !== true) return;
    const hasMore = this.#buffer.received > this.#buffer.message.length;
    this.#context.clock.disarm(this.#deadline);
    this.#buffer.release(this.share);
    this.share.close();
    await this.keepable.watch(hasMore);
  }

  /** Releases all resources. If {@linkcode run} was called, wait for it to finish and consume its result first. */
  end(): void {
    this.#context.clock.disarm(this.#deadline);
    if (this.#conn !== undefined) closeQuietly(this.#conn);
    this.#buffer.release(this.share);
    this.share.close();
    void this.#write.ended.then(() => this.share.endWrite());
    this.keepable?.end(false);
  }

  /**
   * Connects, sends the request and reads the reply.
   * @returns the reply. The caller can keep its bytes. Null if no reply was expected, or if the peer has closed the
   *   connection without a reply.
   * @throws {TransportError} with Go's text.
   */
  async run(request: Uint8Array, sink: ExchangeSink): Promise<Uint8Array | null> {
    const conn = await this.#connect();
    const path = pathOf(conn);
    // Without this option, the system delays the last part of a request until the previous parts are acknowledged. On
    // macOS, the call fails if the peer has reset the connection.
    attempt(() => conn.setNoDelay(true));
    await this.#guard("write", path, this.#write.wait(writeAll(conn, request, this.share)));
    const reader = sink.newFrameReader();
    if (reader === null) return null;
    const end = await this.#guard("read", path, this.#buffer.readFrom(conn, reader, this.share));
    if (end === "complete") {
      this.keepable = new KeepableConnection(conn, this.#context.faults);
      return this.#buffer.message;
    }
    if (end === "over limit") throw new TransportError("local", `read tcp ${path}: too many buffered bytes`);
    if (this.#buffer.received === 0) return null;
    throw endOfStream();
  }

  /** Ends the exchange to make room for another one. */
  #onEvicted(): void {
    this.#isEvicted = true;
    this.interrupt();
    this.share.close();
  }

  async #connect(): Promise<TcpConnection> {
    try {
      this.#conn = await this.#context.connect(this.#to, this.#dial.signal);
    } catch (error) {
      this.#throwIfInterrupted("dial", `${this.#to}`);
      throw dialError(`${this.#to}`, error);
    }
    // interrupt() may have been called just before the connection was stored in `#conn`. Then end() closes it.
    this.#throwIfInterrupted("dial", `${this.#to}`);
    return this.#conn;
  }

  async #guard<T>(operation: "read" | "write", path: string, action: Promise<T>): Promise<T> {
    const result = await action.catch((error) => {
      this.#throwIfInterrupted(operation, path);
      throw streamError(operation, path, error);
    });
    this.#throwIfInterrupted(operation, path);
    return result;
  }

  #throwIfInterrupted(operation: "dial" | "read" | "write", endpoint: string): void {
    if (this.#isEvicted) throw new TransportError("local", `${operation} tcp ${endpoint}: ${TOO_MANY_TEXT}`);
    if (this.#interrupted) throw timeoutError(operation, endpoint);
  }
}
