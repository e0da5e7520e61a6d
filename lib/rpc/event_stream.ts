/**
 * Implements the `stream` RPC command, which forwards member events, user events and queries to clients. The agent
 * coalesces events before forwarding them. A client can respond to the queries that it receives.
 */
import { acceptsEvent, type EventFilter } from "../handlers/event_filter.ts";
import { sourceOf } from "../handlers/event_source.ts";
import { Slab } from "../base/slab.ts";
import type { QueryEvent, SerfEvent, UserEvent } from "../serf/events.ts";
import type { MemberEvent } from "../serf/members/member.ts";
import { RequestFault } from "../serf/queries/request_faults.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import type { MemberEncoder } from "./member_encoding.ts";
import type { Seq } from "./headers.ts";
import { GAP_RECORD, QUERY_EVENT_RECORD, type StreamExtras, USER_EVENT_RECORD } from "./messages.ts";
import type { PendingQueries } from "./pending_queries.ts";
import type { RecordSink, RecordSource } from "./record_queue.ts";
import type { RpcBackend } from "./rpc_backend.ts";

const GAP = encodedGap();
/**
 * The size of the shared buffers that hold small user events. Keep this value low, because a single queued event
 * prevents the whole buffer from being freed.
 */
const CHUNK_BYTES = 2048;

/** An event subscription, created by a client's `stream` request. */
export class EventStream implements RecordSource {
  queued = 0;
  isStopped = false;
  /** True if the last record queued for this stream was a `gap` record, which reports lost events. */
  #endsWithGap = false;

  /**
   * @param pendingQueries the queries that the client can answer, shared by all streams on the connection.
   * @param canRespond true if the client's role allows it to respond to queries.
   * @param extras the optional records and fields to send. These are opt-in because not all clients support them.
   */
  constructor(
    readonly seq: Seq,
    readonly filters: readonly EventFilter[],
    readonly sink: RecordSink,
    readonly pendingQueries: PendingQueries,
    readonly canRespond: boolean,
    readonly extras: StreamExtras,
  ) {}

  /** Queues an event. @returns false if it was dropped because the client reads too slowly. */
  offer(body: Uint8Array): boolean {
    if (this.sink.offer(this, body)) {
      this.#endsWithGap = false;
      return true;
    }
    this.sink.reportDrop("event");
    this.signalGap();
    return false;
  }

  /** Queues a `gap` record to tell the client that events were lost, unless the queue already ends with one. */
  signalGap(): void {
    if (!this.extras.wantsGaps || this.#endsWithGap && this.queued > 0) return;
    this.#endsWithGap = true;
    this.sink.offerLast(this, GAP);
  }
}

/**
 * Fans events out to all client streams. The hub subscribes to the agent only while at least one stream is open.
 *
 * Streams share the encoded bytes of member events and user events. A user event is encoded at most twice: once with
 * the sender's name and once without.
 */
export class EventHub {
  readonly #backend: RpcBackend;
  readonly #encoder: MemberEncoder;
  readonly #scratch = new MsgpackWriter(256, "new");
  readonly #slab = new Slab(CHUNK_BYTES);
  /** All open streams. Bounded by the server's limits on clients and on streams per client. */
  readonly #streams = new Set<EventStream>();
  #unsubscribe: (() => void)[] = [];

  constructor(backend: RpcBackend, encoder: MemberEncoder) {
    this.#backend = backend;
    this.#encoder = encoder;
  }

  /** Starts sending events to `stream`. */
  add(stream: EventStream): void {
    this.#streams.add(stream);
    if (this.#unsubscribe.length > 0) return;
    this.#unsubscribe = [
      this.#backend.onEvent((event) => this.#onEvent(event)),
      this.#backend.losses.onGap(() => this.#onGap()),
    ];
  }

  /** Stops sending events to `stream`, including any that are already queued. */
  remove(stream: EventStream): void {
    stream.isStopped = true;
    this.#streams.delete(stream);
    if (this.#streams.size > 0) return;
    for (const unsubscribe of this.#unsubscribe.splice(0)) unsubscribe();
  }

  #onEvent(event: SerfEvent): void {
    let plain: Uint8Array | undefined;
    let withSender: Uint8Array | undefined;
    let dropped = 0;
    for (const stream of this.#streams) {
      if (!stream.filters.some((filter) => acceptsEvent(filter, event))) continue;
      let isTaken: boolean;
      if (event.type === "query") isTaken = this.#offerQuery(stream, event);
      else if (event.type === "user" && stream.extras.wantsSenders) {
        withSender ??= this.#encoded(event, sourceOf(this.#backend.serf, event));
        isTaken = stream.offer(withSender);
      } else {
        plain ??= this.#encoded(event);
        isTaken = stream.offer(plain);
      }
      if (!isTaken) dropped++;
    }
    if (dropped > 0) this.#backend.losses.onStreamDrop(event, dropped);
  }

  /**
   * Tells clients that the agent missed some user events. The names of the missed events are unknown, so name filters
   * cannot be applied. All streams that subscribe to user events are notified.
   */
  #onGap(): void {
    for (const stream of this.#streams) {
      if (stream.filters.some(({ kind }) => kind === "user" || kind === "*")) stream.signalGap();
    }
  }

  /**
   * Sends a query to one stream. This method is called once per matching stream, so a client with two matching streams
   * receives the query twice, with different IDs.
   * @returns false if the query was dropped because the client reads too slowly.
   */
  #offerQuery(stream: EventStream, query: QueryEvent): boolean {
    const { type, lTime, name, payload } = query;
    const id = stream.pendingQueries.nextId;
    const from = stream.extras.wantsSenders ? sourceOf(this.#backend.serf, query) : undefined;
    const isRequest = stream.extras.wantsRequests ? query.isRequest === true : undefined;
    QUERY_EVENT_RECORD.write(this.#scratch.reset(), { type, id, lTime, name, payload, from, isRequest });
    if (!stream.offer(this.#scratch.copy())) {
      if (query.isRequest && stream.canRespond) query.reportUnsent?.(RequestFault.busy);
      return false;
    }
    if (!stream.canRespond) return true;
    stream.pendingQueries.add(query);
    query.claim();
    return true;
  }

  #encoded(event: MemberEvent | UserEvent, from?: string): Uint8Array {
    if (event.type !== "user") return this.#encoder.encodeEvent(event);
    const { type, lTime, name, payload, coalesce } = event;
    USER_EVENT_RECORD.write(this.#scratch.reset(), { type, lTime, name, payload, coalesce, from });
    return this.#slab.copy(this.#scratch.view());
  }
}

function encodedGap(): Uint8Array {
  const writer = new MsgpackWriter(16, "new");
  GAP_RECORD.write(writer, "gap");
  return writer.copy();
}
