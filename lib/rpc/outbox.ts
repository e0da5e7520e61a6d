/**
 * Sends replies and records to one client. Records are events, log lines and query results.
 *
 * ```
 * compose(write) --> replies -------+
 *                                   +--> the connection's send queue --> client
 * offer(record) --> record queue ---+
 * ```
 * Replies and records are written whole, so they never interleave.
 *
 * The outbox becomes full when more than {@linkcode SEND_QUEUE_BYTES_MAX} bytes wait in the send queue. It stays full
 * until the send queue is empty. While the outbox is full, the session handles no requests, and records wait in the
 * record queue. If the record queue is full too, new records are dropped.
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

/** The number of bytes in the connection's send queue above which the outbox becomes full. */
const SEND_QUEUE_BYTES_MAX = 1 << 18;
/** The size at which buffered output is written, in bytes. Less is written when there is nothing more to add. */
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
   * @param onDrained called when the outbox is no longer full, before queued records are sent.
   * @param onGrown called after data was added to a queue, because {@linkcode bufferedBytes} can then be greater.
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

  /** The number of bytes that were sent to the client so far. */
  get sentBytes(): number {
    return this.#writtenBytes - this.#connection.queuedBytes;
  }

  /** True while too much data waits for the client. During this time, the session handles no requests. */
  get isFull(): boolean {
    return this.#drained !== undefined;
  }

  /** Resolves when the outbox is not full. */
  get drained(): Promise<void> {
    return this.#drained ?? Promise.resolve();
  }

  /**
   * Calls `write`, which appends complete replies to {@linkcode RpcContext.replies}. Then sends the replies. Records
   * are sent later. If `write` calls this method again, the outer call sends all replies.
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
   * Sends the buffered replies if their total size is at least {@linkcode WRITE_BYTES}. Sends the records too
   * if many wait, because each request of a chunk can cause one. Call this method within {@linkcode compose} after each
   * reply.
   */
  onReplyComposed(): void {
    const hasMany = this.#queue.length >= QUEUED_RECORDS_MAX / 2;
    if (hasMany || this.#context.replies.length >= WRITE_BYTES) this.#sendReplies();
    if (hasMany) this.#sendRecords();
  }

  offer(source: RecordSource, body: RecordBody): boolean {
    if (this.#isClosed) return true;
    if (!this.#queue.hasRoom(source, body)) {
      // Many records at the same moment can fill the queue, even if the client is fast. So send the queued records, and
      // then check the queue again.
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

  /** Discards queued records and later output. Does not affect the connection's send queue. */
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

  /**
   * Sends the queued records later, in a microtask. So records that are queued at the same moment need only one write.
   */
  #scheduleRecords(): void {
    if (this.#isSendScheduled || this.#drained !== undefined) return;
    this.#isSendScheduled = true;
    // Deno's queueMicrotask() takes longer.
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
