import { NO_BYTES } from "../base/bytes.ts";
import type { QuerySink, RunningQuery } from "../serf/queries/query_collector.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import type { Seq } from "./headers.ts";
import { QUERY_RECORD, type QueryRecord } from "./messages.ts";
import type { RecordSink, RecordSource } from "./record_queue.ts";

/** A buffer for encoding the results of all queries. It is used for one result at a time. */
const writer = new MsgpackWriter(256, "new");

/**
 * The RPC command `query`: sends the acks and responses of members to the client. If the client reads too slowly, some
 * acks and responses are dropped. The last record, `done`, is always sent.
 */
export class QueryStream implements RecordSource, QuerySink {
  queued = 0;
  isStopped = false;
  readonly #sink: RecordSink;
  readonly #onEnd: (stream: QueryStream) => void;
  #running: RunningQuery | undefined;

  /**
   * @param progress true to also tell the client which members are asked, and which will not respond.
   * @param onEnd called when the query has ended.
   */
  constructor(
    readonly seq: Seq,
    sink: RecordSink,
    readonly progress: boolean,
    onEnd: (stream: QueryStream) => void,
  ) {
    this.#sink = sink;
    this.#onEnd = onEnd;
  }

  /** Stores the query, so that {@linkcode stop} can cancel it. */
  begin(running: RunningQuery): void {
    this.#running = running;
  }

  /** Cancels the query before its timeout. Call this when the client has disconnected. */
  stop(): void {
    this.isStopped = true;
    this.#running?.cancel();
  }

  onAck(from: string): void {
    this.#offer({ type: "ack", from, payload: NO_BYTES });
  }

  onResponse(from: string, payload: Uint8Array): void {
    this.#offer({ type: "response", from, payload });
  }

  onAsked(names: readonly string[]): void {
    if (this.progress) this.#offer({ type: "asked", from: "", payload: NO_BYTES, names });
  }

  onDecline(from: string): void {
    if (this.progress) this.#offer({ type: "decline", from, payload: NO_BYTES });
  }

  onDone(lost?: ReadonlyMap<string, string>): void {
    this.#sink.offerLast(this, encoded({ type: "done", from: "", payload: NO_BYTES, lost }));
    this.#onEnd(this);
  }

  #offer(record: QueryRecord): void {
    if (!this.#sink.offer(this, encoded(record))) this.#sink.reportDrop("query results");
  }
}

function encoded(record: QueryRecord): Uint8Array {
  QUERY_RECORD.write(writer.reset(), record);
  return writer.copy();
}
