/**
 * Sends replies and records to one RPC client. A record is an event, a log line or a query result.
 *
 * ```
 * compose(write) --> replies -------+
 *                                   +--> the connection's send queue --> client
 * offer(record) --> record queue ---+
 * ```
 * Replies and records are always written whole, so their bytes never interleave.
 *
 * The outbox becomes full when the send queue exceeds {@linkcode SEND_QUEUE_BYTES_MAX}, and stays full until that queue
 * is empty. Meanwhile, the session stops handling requests, and records wait in the record queue. If the record queue
 * fills up too, new records are dropped.
 */
import type { StreamConnection } from "../platform/platform.ts";
import { encodeResponseHeader } from "./headers.ts";
import { LOG_RECORD } from "./messages.ts";
import {
  type DroppedKind,
  QUEUED_RECORDS_MAX,
  type RecordBody,
  RecordQueue,
  type RecordSink,
  type RecordSource,
} from "./record_queue.ts";
import type { RpcContext } from "./rpc_context.ts";

/** The outbox becomes full when the connection's send queue exceeds this many bytes. */
const SEND_QUEUE_BYTES_MAX = 1 << 18;
/** The size at which buffered output is flushed. Any remainder is flushed at the end of the batch. */
const WRITE_BYTES = 1 << 16;

/** Sends replies, events, log lines and query results to one client. */
export class Outbox implements RecordSink {
  readonly #connection: StreamConnection;
  readonly #context: RpcContext;
  readonly #onDrained: () => void;
  readonly #onGrown: () => void;
  readonly #queue = new RecordQueue();
  #drained: Promise<void> | undefined;
  #isComposing = false;
  #isSendScheduled = false;
  #isClosed = false;
  #writtenBytes = 0;

  /**
   * @param onDrained called when a full outbox has drained, just before the queued records are sent.
   * @param onGrown called whenever {@linkcode bufferedBytes} may have increased.
   */
  constructor(
    connection: StreamConnection,
    context: RpcContext,
    onDrained: () => void,
    onGrown: () => void,
  ) {
    this.#connection = connection;
    this.#context = context;
    this.#onDrained = onDrained;
    this.#onGrown = onGrown;
  }

  /** The estimated size of the record queue, plus the size of the connection's send queue, in bytes. */
  get bufferedBytes(): number {
    return this.#connection.queuedBytes + this.#queue.bytes;
  }

  /** The number of bytes sent to the client so far. */
  get sentBytes(): number {
    return this.#writtenBytes - this.#connection.queuedBytes;
  }

  /** True while too much data is queued for the client. The session stops handling requests until the queue drains. */
  get isFull(): boolean {
    return this.#drained !== undefined;
  }

  /** Resolves when the outbox is not full. */
  get drained(): Promise<void> {
    return this.#drained ?? Promise.resolve();
  }

  /**
   * Builds and sends a batch of replies. Stream records queued during this call are sent after the replies. If calls
   * are nested, the outermost call sends the batch.
   * @param write a function that appends complete replies to {@linkcode RpcContext.replies}.
   */
  compose(write: () => void): void {
    if (this.#isComposing) return write();
    this.#isComposing = true;
    try {
      write();
    } finally {
      this.#isComposing = false;
      this.#sendReplies();
      if (!this.#queue.isEmpty) this.#scheduleRecords();
    }
  }

  /**
   * Flushes output partway through a large batch. Call this after each reply inside {@linkcode compose}.
   * - Replies are flushed once they reach {@linkcode WRITE_BYTES}.
   * - The record queue is flushed once it is half full, to keep it from overflowing.
   */
  onReplyComposed(): void {
    const hasMany = this.#queue.length >= QUEUED_RECORDS_MAX / 2;
    if (hasMany || this.#context.replies.length >= WRITE_BYTES) this.#sendReplies();
    if (hasMany) this.#sendRecords();
  }

  offer(source: RecordSource, body: RecordBody): boolean {
    if (this.#isClosed) return true;
    if (!this.#queue.hasRoom(source, body)) {
      // A burst of records can fill the queue even if the client is fast, so flush the queue and check again.
      if (!this.#isComposing) this.#sendRecords();
      if (!this.#queue.hasRoom(source, body)) return false;
    }
    this.#push(source, body);
    return true;
  }

  offerLast(source: RecordSource, body: RecordBody): void {
    if (!this.#isClosed) this.#push(source, body);
  }

  reportDrop(what: DroppedKind): void {
    const { counters, log } = this.#context;
    if (what === "event") counters.eventsDropped++;
    else if (what === "logs") counters.logsDropped++;
    else counters.resultsDropped++;
    log.dropped(what, this.#connection.remote);
  }

  /** Discards queued records and any future output. Does not affect the connection's send queue. */
  close(): void {
    this.#isClosed = true;
    this.#queue.clear();
  }

  #push(source: RecordSource, body: RecordBody): void {
    this.#queue.push(source, body);
    this.#onGrown();
    if (!this.#isComposing) this.#scheduleRecords();
  }

  #sendReplies(): void {
    const { replies } = this.#context;
    if (replies.length === 0) return;
    if (!this.#isClosed) this.#write(replies.view());
    replies.reset();
  }

  /** Sends the queued records in a microtask, so that records queued together go out in a single write. */
  #scheduleRecords(): void {
    if (this.#isSendScheduled || this.#drained !== undefined) return;
    this.#isSendScheduled = true;
    // In Deno, this is faster than queueMicrotask().
    void Promise.resolve().then(() => {
      this.#isSendScheduled = false;
      this.#sendRecords();
    });
  }

  #sendRecords(): void {
    const { records } = this.#context;
    while (this.#drained === undefined && !this.#queue.isEmpty) {
      while (records.length < WRITE_BYTES) {
        const record = this.#queue.shift();
        if (record === undefined) break;
        encodeResponseHeader(records, record.source.seq, "");
        if (typeof record.body === "string") LOG_RECORD.write(records, record.body);
        else records.raw(record.body);
      }
      if (records.length > 0) this.#write(records.view());
      records.reset();
    }
  }

  #write(bytes: Uint8Array): void {
    const queuedBytes = this.#connection.write(bytes);
    this.#writtenBytes += bytes.length;
    this.#onGrown();
    if (queuedBytes <= SEND_QUEUE_BYTES_MAX || this.#drained !== undefined) return;
    this.#drained = this.#connection.drained().then(() => {
      this.#drained = undefined;
      this.#onDrained();
      this.#sendRecords();
    });
  }
}
