/** Handles inbound gossip streams. Each request gets at most one reply, after which the stream may stay open. */
import type { Address } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { TransportError } from "../../base/errors.ts";
import { PacedWork } from "../../base/paced_work.ts";
import type { LateReply, TransportSink } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { StreamShare } from "../../base/transport_limits.ts";
import type { TransportCounters } from "../../base/transport_counters.ts";
import { endOfStream, streamError, timeoutError } from "../go_errors.ts";
import type { ExchangeContext } from "./exchange_context.ts";
import { readReceipt, writeWithCredits } from "./flow_control.ts";
import { KeepableConnection } from "./idle_stream.ts";
import { PendingWrite } from "./pending_writes.ts";
import type { TcpConnection, TcpListener } from "./sockets.ts";
import { addressOf, closeQuietly, MessageBuffer, pathOf, writeAll } from "./stream_io.ts";

/**
 * After replying, the server waits for the peer to close the connection. It gives up and closes the connection itself
 * after this much time, or after receiving this many bytes.
 */
const LINGER_MS_MAX = 1000;
const LINGER_BYTES_MAX = 256 * 1024;
/**
 * Requests up to this size are handled immediately: pings, and joins of new members. Longer requests can take 0.1 s
 * each. They are handled one at a time, with pauses.
 */
const QUICK_REQUEST_BYTES_MAX = 4096;
/**
 * The minimum time spent on long requests between pauses. If there were a pause after each request, one host could send
 * many short ones, and the pauses would delay the requests of all other hosts.
 */
const WORK_MS = 5;
/** The length of a pause. Several hundred packets can be handled in this time. */
const PAUSE_MS = 5;
/** A stream is kept open for another request only if at most this fraction of the stream limit is in use. */
const REUSE_SHARE_MAX = 1 / 4;

type Answer = ReturnType<TransportSink["onExchange"]>;

export interface ServerOptions extends ExchangeContext {
  /**
   * The time limit for receiving a request on a new connection. A second limit of the same length applies to sending the
   * reply.
   */
  readonly timeoutMs: number;
  readonly counters: TransportCounters;
}

/** The objects and options that all inbound streams share. */
interface ServerContext extends ServerOptions {
  readonly sink: TransportSink;
  readonly longRequests: PacedWork;
}

/**
 * Accepts inbound streams, passes each request to a callback, and sends the reply that the callback returns. A
 * {@linkcode StreamBudget} limits the streams.
 */
export class ExchangeServer {
  readonly #listener: TcpListener;
  readonly #options: ServerOptions;
  /** All open streams. The agent limits the streams that stay open after the reply. The budget limits all others. */
  readonly #streams = new Set<InboundStream>();
  #closed = false;

  constructor(listener: TcpListener, options: ServerOptions) {
    this.#listener = listener;
    this.#options = options;
  }

  /**
   * Starts to accept connections. An error that `sink` throws is reported, and closes only the connection that caused
   * it.
   */
  start(sink: TransportSink): void {
    const pauseMs = (workedMs: number) => workedMs < WORK_MS ? 0 : PAUSE_MS;
    void this.#acceptAll({
      ...this.#options,
      sink,
      longRequests: new PacedWork(this.#options.clock, pauseMs),
    });
  }

  /** Closes the listener and all streams. No callback is called after that. Idempotent. */
  close(): void {
    this.#closed = true;
    closeQuietly(this.#listener);
    for (const stream of this.#streams) stream.abandon();
  }

  async #acceptAll(context: ServerContext): Promise<void> {
    const next = () => this.#listener.accept();
    for (let conn = await next(); conn !== null; conn = await next()) {
      if (this.#closed) return closeQuietly(conn);
      context.counters.streamsAccepted++;
      this.#serve(conn, context).catch((error) => {
        closeQuietly(conn);
        context.faults.report(error);
      });
    }
  }

  async #serve(conn: TcpConnection, context: ServerContext): Promise<void> {
    const stream = new InboundStream(conn, context);
    this.#streams.add(stream);
    await stream.run().finally(() => this.#streams.delete(stream));
  }
}

/**
 * One inbound stream.
 *
 * ```
 * reading --request complete--> answering --reply written--> lingering or idle --> closed
 *    |                              |
 *    +--- deadline, error, evicted -+--> closed
 * ```
 * - Evicted: closed to make room for another stream.
 * - Lingering: waits until the peer closes the connection.
 * - After a late reply without `endsStream`, the stream waits for the peer's receipt (flow_control.ts), and then reads
 *   the next request.
 * - Idle: stays open after the reply. An idle stream does not count in the {@linkcode StreamBudget}.
 *
 * Each state except "idle" has a deadline, at which the connection is closed.
 */
class InboundStream {
  readonly #conn: TcpConnection;
  readonly #from: Address;
  readonly #share: StreamShare;
  readonly #context: ServerContext;
  readonly #keepable: KeepableConnection;
  readonly #write = new PendingWrite();
  readonly #deadline = new Timer(() => this.#onDeadline());
  #buffer = new MessageBuffer();
  #isReused = false;
  #late: LateReply | undefined = undefined;
  #windowBytes = 0;
  #expired = false;
  #closed = false;

  constructor(conn: TcpConnection, context: ServerContext) {
    this.#conn = conn;
    this.#from = addressOf(conn.remoteAddr);
    this.#context = context;
    this.#keepable = new KeepableConnection(conn, context.faults);
    this.#share = context.budget.admit(this.#from, () => this.#onEvicted());
  }

  /** Serves the stream until it ends. Never rejects. */
  async run(): Promise<void> {
    try {
      while (await this.#readRequest() && await this.#answer()) this.#prepareReuse();
    } catch (error) {
      this.#context.faults.report(error);
    } finally {
      this.#close();
      this.#keepable.end(false);
    }
  }

  /** Ends the stream at once. If the stream is idle, the callback for its end is not called. */
  abandon(): void {
    this.#keepable.drop();
    this.#close();
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#context.clock.disarm(this.#deadline);
    this.#buffer.release(this.#share);
    this.#share.close();
    closeQuietly(this.#conn);
    this.#write.interrupt();
    void this.#write.ended.then(() => this.#share.endWrite());
    this.#endLateReply();
  }

  #endLateReply(): void {
    this.#late?.onEnd();
    this.#late = undefined;
  }

  #prepareReuse(): void {
    this.#isReused = true;
    this.#buffer = new MessageBuffer();
  }

  async #readRequest(): Promise<boolean> {
    const { clock, counters, sink, timeoutMs } = this.#context;
    const reader = sink.newFrameReader(this.#from);
    if (reader === null) {
      counters.streamsRefused++;
      return false;
    }
    clock.arm(this.#deadline, timeoutMs);
    // Read the addresses now; a closed connection no longer has them.
    const path = pathOf(this.#conn);
    let failure: TransportError;
    try {
      const end = await this.#buffer.readFrom(this.#conn, reader, this.#share);
      if (this.#closed) return false;
      if (end === "complete") return true;
      if (end === "over limit") {
        counters.streamsRefused++;
        return false;
      }
      failure = endOfStream();
    } catch (error) {
      if (this.#closed) return false;
      failure = this.#expired ? timeoutError("read", path) : streamError("read", path, error);
    }
    if (this.#isReused && this.#buffer.received === 0) return false;
    counters.streamsFailed++;
    sink.onExchangeFailed(this.#from, this.#buffer.received, failure);
    return false;
  }

  /** @returns true if the stream may carry another request. */
  async #answer(): Promise<boolean> {
    const { clock, counters, longRequests, timeoutMs } = this.#context;
    const isQuick = this.#buffer.message.length <= QUICK_REQUEST_BYTES_MAX;
    const answer = isQuick ? this.#handle() : await new Promise<Answer>((resolve) => {
      // The async function turns an error into a rejection. The Promise of zone.js may lack Promise.try().
      longRequests.run(() => resolve((async () => await this.#handle())()));
    });
    const reply = answer !== null && "create" in answer ? await this.#awaitReply(answer) : answer;
    const hasMore = this.#buffer.received > this.#buffer.message.length;
    this.#buffer.release(this.#share);
    if (reply === null || this.#closed) return false;
    // Without these limits, peers that do not read their replies could fill the memory.
    if (!this.#share.beginWrite(reply.length) || !this.#share.resize(reply.length)) {
      counters.streamsRefused++;
      return false;
    }
    if (this.#late === undefined) clock.arm(this.#deadline, timeoutMs);
    try {
      if (this.#late !== undefined && !this.#late.endsStream) return await this.#sendLateReply(reply);
      await this.#write.wait(writeAll(this.#conn, reply, this.#share));
      if (this.#keepable.isKeptOpen) await this.#watch(hasMore);
      else await this.#linger();
    } catch {
      // The peer disconnected or did not read the reply in time.
    }
    return false;
  }

  /** @returns true if the stream may carry another request. */
  async #sendLateReply(reply: Uint8Array): Promise<boolean> {
    const { budget } = this.#context;
    await this.#write.wait(writeWithCredits(this.#conn, reply, this.#windowBytes, this.#share));
    this.#share.resize(0);
    const hasReceipt = await readReceipt(this.#conn);
    this.#endLateReply();
    return hasReceipt && !this.#closed && budget.open <= REUSE_SHARE_MAX * budget.limits.openMax;
  }

  /**
   * Passes the request to the callback, and returns its reply; null when there is no reply, or when the stream has
   * already ended.
   */
  #handle(): Answer {
    if (this.#closed || this.#expired) return null;
    return this.#context.sink.onExchange(this.#from, this.#buffer.message, this.#keepable);
  }

  #awaitReply(late: LateReply): Promise<Uint8Array | null> {
    this.#late = late;
    // Otherwise, the system can delay the end of the reply, because the connection stays open.
    if (!this.#isReused) attempt(() => this.#conn.setNoDelay(true));
    if (this.#closed) this.#endLateReply();
    else this.#context.clock.arm(this.#deadline, late.timeoutMs);
    return new Promise((resolve) =>
      late.create((reply, windowBytes = 0) => {
        this.#windowBytes = windowBytes;
        resolve(reply);
      })
    );
  }

  async #watch(hasMore: boolean): Promise<void> {
    this.#context.clock.disarm(this.#deadline);
    this.#share.close();
    await this.#keepable.watch(hasMore);
  }

  /**
   * Waits briefly for the peer to close the connection, and discards the bytes that still arrive. Closing a connection
   * with unread bytes could destroy the reply before the peer has read it.
   */
  async #linger(): Promise<void> {
    const { clock, timeoutMs } = this.#context;
    await this.#conn.closeWrite();
    this.#share.resize(0);
    clock.arm(this.#deadline, Math.min(timeoutMs, LINGER_MS_MAX));
    const scratch = new Uint8Array(4096);
    for (let discarded = 0; discarded < LINGER_BYTES_MAX;) {
      const count = await this.#conn.read(scratch);
      if (count === null) return;
      discarded += count;
    }
  }

  /** Ends the stream to make room for another one. */
  #onEvicted(): void {
    this.#context.counters.streamsRefused++;
    this.#close();
  }

  #onDeadline(): void {
    this.#expired = true;
    closeQuietly(this.#conn);
    this.#write.interrupt();
  }
}
