/** Queues events, log lines and query results for one client. */
import type { Seq } from "./headers.ts";

/**
 * The maximum number of queued records per stream, monitor or query. Further records are dropped. HashiCorp's agents
 * have the same limit for streams and monitors.
 */
export const QUEUED_RECORDS_MAX = 512;
/**
 * The maximum number of queued bytes per connection. For log lines, characters are counted instead of bytes. The limit
 * is enough for 512 log lines of 8 KiB: a `monitor` request queues the 512 most recent lines at once.
 */
const QUEUED_BYTES_MAX = 5 << 20;
/** The estimated memory that a record needs besides its body, in bytes. */
const RECORD_OVERHEAD_BYTES = 32;

/** A request for which the agent sends several records: `stream`, `monitor` or `query`. */
export interface RecordSource {
  /** The sequence number of the request. Each record contains it. */
  readonly seq: Seq;
  /** The number of records of this request that wait in the queue. Only {@linkcode RecordQueue} changes this field. */
  queued: number;
  /** True if the queued records of this request must not be sent any more. */
  isStopped: boolean;
}

/**
 * The content of a record. An array contains the encoded content, and several connections can share it. A string is a
 * log line, which is encoded when it is sent.
 */
export type RecordBody = Uint8Array | string;

export interface QueuedRecord {
  readonly source: RecordSource;
  readonly body: RecordBody;
}

/**
 * A first-in, first-out queue of events, log lines and query results.
 *
 * At most {@linkcode QUEUED_RECORDS_MAX} records for each request, and {@linkcode QUEUED_BYTES_MAX} bytes in total. Two
 * kinds of records can exceed these limits: a record that is added to an empty queue, and the last record of each
 * query or of a stream that has a gap.
 */
export class RecordQueue {
  #records: QueuedRecord[] = [];
  #head = 0;
  #bytes = 0;

  /** The estimated memory that the queued records need, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  get length(): number {
    return this.#records.length - this.#head;
  }

  get isEmpty(): boolean {
    return this.#head === this.#records.length;
  }

  hasRoom(source: RecordSource, body: RecordBody): boolean {
    if (this.isEmpty) return true; // so that a record above the limit can be sent, too
    return source.queued < QUEUED_RECORDS_MAX && this.#bytes + costOf(body) <= QUEUED_BYTES_MAX;
  }

  /** Appends a record. Call {@linkcode hasRoom} first. */
  push(source: RecordSource, body: RecordBody): void {
    source.queued++;
    this.#bytes += costOf(body);
    this.#records.push({ source, body });
  }

  /** Removes the oldest record. Skips records of stopped requests. @returns the record; undefined if none is left. */
  shift(): QueuedRecord | undefined {
    while (this.#head < this.#records.length) {
      const record = this.#records[this.#head++]!;
      record.source.queued--;
      this.#bytes -= costOf(record.body);
      this.#compact();
      if (!record.source.isStopped) return record;
    }
    return undefined;
  }

  clear(): void {
    this.#records = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  /** Frees the records that {@linkcode shift} has returned, if they are at least half of the array or all of it. */
  #compact(): void {
    if (this.#head * 2 < this.#records.length || this.#head < 32 && !this.isEmpty) return;
    this.#records = this.#records.slice(this.#head);
    this.#head = 0;
  }
}

function costOf(body: RecordBody): number {
  return body.length + RECORD_OVERHEAD_BYTES;
}

/** Sends the records of streams, monitors and queries to a client. */
export interface RecordSink {
  /** Queues a record. @returns false if the queue is full. Then the record is dropped. */
  offer(source: RecordSource, body: RecordBody): boolean;
  /** Queues the last record of a query, or the notice of a gap, even if the queue is full. */
  offerLast(source: RecordSource, body: RecordBody): void;
  /** Counts a dropped record, and logs it at a bounded rate. */
  reportDrop(what: DroppedKind): void;
}

/** The kind of a dropped record, as in the log line `Dropping event to ipc.client: ...`. */
export type DroppedKind = "event" | "logs" | "query results";
