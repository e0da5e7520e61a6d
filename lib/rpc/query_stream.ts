/** Implements the result stream of the `query` RPC command. */
import { NO_BYTES } from "../base/bytes.ts";
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { QuerySink, RunningQuery } from "../serf/queries/query_collector.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import type { Seq } from "./headers.ts";
import { QUERY_RECORD, type QueryRecord } from "./messages.ts";
import type { RecordSink, RecordSource } from "./record_queue.ts";

/**
 * The minimum delay between the last query result and the `done` record. HashiCorp's `serf query` command needs this
 * time to read the results: it exits as soon as `done` arrives, discarding any unread results. There is no delay for
 * clients whose request includes the `Progress` field.
 */
const DONE_GAP_MS = 50;

/** The writer shared by all queries. Sharing is safe because only one result is encoded at a time. */
const writer = new MsgpackWriter(256, "new");

/**
 * Forwards a query's acks and responses to the client. Results may be dropped if the client reads too slowly, but the
 * final `done` record is always sent.
 */
export class QueryStream implements RecordSource, QuerySink {
  queued = 0;
  isStopped = false;
  readonly #sink: RecordSink;
  readonly #onEnd: (stream: QueryStream) => void;
  readonly #clock: Clock;
  #running: RunningQuery | undefined;
  #lastResultMs = -Infinity;
  #doneTimer: Timer | undefined;

  /**
   * @param progress true to also report which members were asked and which declined. Undefined if the request omitted
   *   this field.
   * @param onEnd called when the query ends.
   */
  constructor(
    readonly seq: Seq,
    sink: RecordSink,
    clock: Clock,
    readonly progress: boolean | undefined,
    onEnd: (stream: QueryStream) => void,
  ) {
    this.#sink = sink;
    this.#clock = clock;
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
    if (this.#doneTimer !== undefined) this.#clock.disarm(this.#doneTimer);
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
    const finish = () => {
      this.#sink.offerLast(this, encoded({ type: "done", from: "", payload: NO_BYTES, lost }));
      this.#onEnd(this);
    };
    const waitMs = this.#lastResultMs + DONE_GAP_MS - this.#clock.nowMs();
    if (this.progress !== undefined || waitMs <= 0) return finish();
    this.#doneTimer = new Timer(finish);
    this.#clock.arm(this.#doneTimer, waitMs);
  }

  #offer(record: QueryRecord): void {
    this.#lastResultMs = this.#clock.nowMs();
    if (!this.#sink.offer(this, encoded(record))) this.#sink.reportDrop("query results");
  }
}

function encoded(record: QueryRecord): Uint8Array {
  QUERY_RECORD.write(writer.reset(), record);
  return writer.copy();
}
