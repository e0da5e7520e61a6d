/** Queues events, log lines and query results for one RPC client. */
import type { Seq } from "./headers.ts";

/**
 * The maximum number of queued records per stream, monitor or query. Excess records are dropped. HashiCorp's agents
 * have the same limit for streams and monitors.
 */
export const QUEUED_RECORDS_MAX = 512;
/**
 * The maximum number of queued bytes per connection. For log lines, each character counts as one byte. A `monitor`
 * request starts by queuing the 512 most recent lines, so the limit allows for 512 lines of 8 KiB each.
 */
const QUEUED_BYTES_MAX = 5 << 20;
/** The estimated memory overhead per record, in bytes. */
const RECORD_OVERHEAD_BYTES = 32;

/** A request that produces a series of records. The `stream`, `monitor` and `query` commands work this way. */
export interface RecordSource {
  /** The request's sequence number, which is included in each record. */
  readonly seq: Seq;
  /** The number of records queued for this request. Only {@linkcode RecordQueue} changes this field. */
  queued: number;
  /** True if this request's queued records should be discarded instead of sent. */
  isStopped: boolean;
}

/**
 * The body of a record. Log lines are stored as strings until they are sent. All other records are stored as encoded
 * bytes, which can be shared between connections.
 */
export type RecordBody = Uint8Array | string;

export interface QueuedRecord {
  readonly source: RecordSource;
  readonly body: RecordBody;
}

/**
 * A FIFO queue of events, log lines and query results.
 *
 * The queue holds up to {@linkcode QUEUED_RECORDS_MAX} records per request and {@linkcode QUEUED_BYTES_MAX} bytes in
 * total. These limits do not apply to:
 * - the `done` record, which ends a query
 * - the `gap` record, which reports lost events
 * - a record that is added to an empty queue
 */
export class RecordQueue {
  #records: QueuedRecord[] = [];
  #head = 0;
  #bytes = 0;

  /** The estimated memory used by the queued records, in bytes. */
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
    if (this.isEmpty) return true; // so that even an oversized record can be sent
    return source.queued < QUEUED_RECORDS_MAX && this.#bytes + costOf(body) <= QUEUED_BYTES_MAX;
  }

  /** Appends a record. Call {@linkcode hasRoom} first. */
  push(source: RecordSource, body: RecordBody): void {
    source.queued++;
    this.#bytes += costOf(body);
    this.#records.push({ source, body });
  }

  /** Removes and returns the oldest record, skipping records for stopped requests. Returns undefined if none remain. */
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

  /** Frees the records consumed by {@linkcode shift} once they make up at least half of the array. */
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
  /** Queues a record. @returns false if the record was dropped because the queue is full. */
  offer(source: RecordSource, body: RecordBody): boolean;
  /** Queues a record even if the queue is full. Used to signal the end of a query or the loss of events. */
  offerLast(source: RecordSource, body: RecordBody): void;
  /** Counts a dropped record and logs a rate-limited warning. */
  reportDrop(what: DroppedKind): void;
}

/** Describes what was dropped, for use in log lines such as `Dropping event to ipc.client: ...`. */
export type DroppedKind = "event" | "logs" | "query results";
