/** Sends a direct query to one member, and repeats it until the member has answered. See protocol.md D.5. */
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

/** The pause after a copy is one gossip interval at first. It doubles up to this number of intervals. */
const PAUSE_INTERVALS_MAX = 8;
/** The number of members that relay each repeat. They reach a member to which the direct way is cut, as gossip would. */
const RELAYS = 2;

const writer = new MsgpackWriter(1024);

/**
 * A copy goes in a datagram, or over TCP if it is long. After the receipt, the copies are only pings with the same ID, so
 * that the member repeats a lost response. They run no handler, even if the member has forgotten the query. The copies
 * end with the response or the decline, with the query, or when the member is gone.
 */
export class DirectDelivery {
  readonly #timer = new Timer(() => this.send());
  readonly #startMs: number;
  #copies = 0;

  /** @param query must not change while it runs. @param mayRelay asked before each repeat that has had no receipt. */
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

  /** Sends a copy if it is needed, and arms the timer for the next one. */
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

  /** Call this method when the query has ended. */
  stop(): void {
    this.engine.clock.disarm(this.#timer);
  }

  #sendLong(to: Address, bytes: number): void {
    // The copy is encoded when it is its turn, because it carries its age.
    const take = () => this.#address() === undefined ? undefined : this.#encode();
    if (!this.streams.add({ to, bytes, take, onEnd: () => this.#armRepeat() })) this.#armRepeat();
  }

  #armRepeat(): void {
    const { clock, options } = this.engine;
    const intervals = Math.min(2 ** this.#copies++, PAUSE_INTERVALS_MAX);
    if (this.running.isRunning) clock.arm(this.#timer, intervals * options.memberlist.gossipIntervalMs);
  }

  /** @returns the address of the member; undefined if it needs no further copy. */
  #address(): Address | undefined {
    const { running, member } = this;
    // Nobody declines an internal query.
    const isDone = this.query.flags & QueryFlag.extended
      ? running.hasSettled(member)
      : running.hasReached(member);
    const isNeeded = running.isRunning && !isDone;
    return isNeeded ? this.engine.memberlist.liveNode(member)?.address : undefined;
  }

  /** @returns bytes that are valid until the next call. */
  #encode(): Uint8Array {
    const ageMs = Math.floor(this.engine.clock.nowMs() - this.#startMs);
    const query = this.running.hasReached(this.member)
      ? { ...this.query, name: PING_QUERY, payload: null }
      : this.query;
    encodeQuery(writer.reset().byte(MessageType.user), ageMs > 0 ? { ...query, ageMs } : query);
    return writer.view();
  }
}
