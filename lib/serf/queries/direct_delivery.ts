/** Sends a query directly to one member, without gossip, and retries until the member answers. See protocol.md D.5. */
import type { Address } from "../../base/address.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { PING_QUERY } from "./internal_queries.ts";
import type { CollectedQuery } from "./query_collector.ts";
import { encodeQuery, QueryFlag, type QueryMessage } from "./query_messages.ts";
import { sendToRelays, wrapForRelay } from "./relay_sender.ts";
import type { StreamQueue } from "./stream_queue.ts";

/** Maximum retry backoff, in gossip intervals. The delay starts at one interval and doubles after each attempt. */
const PAUSE_INTERVALS_MAX = 8;
/** Number of other members asked to forward each retry, in case the direct path to the target is down. */
const RELAYS = 2;

const writer = new MsgpackWriter(1024);

/**
 * Delivers one query to one member. Small queries use UDP, and large queries use TCP. Delivery has two phases:
 * 1. Resend the query until the member confirms receipt.
 * 2. Send `_serf_ping` queries with the same ID. Each ping makes the member resend a response that may have been lost.
 *
 * The member detects duplicate queries by ID, but may eventually forget an ID. Resending the query in phase 2 could
 * therefore run the handler twice. A ping is safe because it never runs the handler.
 *
 * Delivery stops when the query ends, or when the member responds, declines, fails or leaves.
 */
export class DirectDelivery {
  readonly #timer = new Timer(() => this.send());
  readonly #startMs: number;
  #copies = 0;

  /**
   * @param query must not be modified while the query is running.
   * @param mayRelay returns true if a retry may also be relayed through other members. Called before each retry, until
   *   the target confirms receipt.
   */
  constructor(
    readonly engine: SerfEngine,
    readonly streams: StreamQueue,
    readonly query: QueryMessage,
    readonly running: CollectedQuery,
    readonly member: string,
    readonly mayRelay: () => boolean,
  ) {
    this.#startMs = engine.clock.nowMs();
  }

  /** Sends the query if the member still needs it, and schedules the next retry. */
  send(): void {
    const { broadcasts, memberlist } = this.engine;
    const to = this.#address();
    if (to === undefined) return;
    const message = this.#encode();
    if (broadcasts.isLong(message.length - 1)) return this.#sendLong(to, message.length);
    memberlist.sendUser(to, message);
    if (this.#copies > 0 && !this.running.hasReached(this.member) && this.mayRelay()) {
      sendToRelays(this.engine, wrapForRelay(to, this.member, message), RELAYS, this.member);
    }
    this.#armRepeat();
  }

  /** Stops retrying. Call this when the query ends. */
  stop(): void {
    this.engine.clock.disarm(this.#timer);
  }

  #sendLong(to: Address, bytes: number): void {
    // Delay encoding until the message reaches the front of the queue, so that `ageMs` is up to date.
    const take = () => this.#address() === undefined ? undefined : this.#encode();
    if (!this.streams.add({ to, bytes, take, onEnd: () => this.#armRepeat() })) this.#armRepeat();
  }

  #armRepeat(): void {
    const { clock, options } = this.engine;
    const intervals = Math.min(2 ** this.#copies++, PAUSE_INTERVALS_MAX);
    if (this.running.isRunning) clock.arm(this.#timer, intervals * options.memberlist.gossipIntervalMs);
  }

  /** @returns the member's address, or undefined if no more attempts are needed. */
  #address(): Address | undefined {
    const { running, member } = this;
    // For internal queries (no `extended` flag), stop retrying as soon as the member confirms receipt. Members never
    // decline an internal query explicitly, so there may be no other reply to wait for.
    const isDone = this.query.flags & QueryFlag.extended
      ? running.hasSettled(member)
      : running.hasReached(member);
    const isNeeded = running.isRunning && !isDone;
    return isNeeded ? this.engine.memberlist.liveNode(member)?.address : undefined;
  }

  /** Encodes the query, or a ping if the member already has the query. The result is valid until the next call. */
  #encode(): Uint8Array {
    const ageMs = Math.floor(this.engine.clock.nowMs() - this.#startMs);
    const query = this.running.hasReached(this.member)
      ? { ...this.query, name: PING_QUERY, payload: null }
      : this.query;
    encodeQuery(writer.reset().byte(MessageType.user), ageMs > 0 ? { ...query, ageMs } : query);
    return writer.view();
  }
}
