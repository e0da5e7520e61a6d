/** Sends acks and responses to the node that sent the query, directly and through relays. See protocol.md D.5, D.6. */
import type { Address } from "../../base/address.ts";
import { SizeLimitError, StateError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { LogLevel } from "../../base/ports.ts";
import { RESPONSE_TOO_LARGE, TOO_MANY } from "../../base/recognized_texts.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { encodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import { LONG_MESSAGE_BYTES_MAX } from "../options.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { MemberStatus } from "../members/member.ts";
import { encodeQueryResponse, ResponseFlag } from "./query_messages.ts";
import { sendToRelays, wrapForRelay } from "./relay_sender.ts";
import { StreamQueue } from "./stream_queue.ts";

/** The query being answered, and the node that sent it. */
export interface ResponseTarget {
  readonly lTime: LamportTime;
  readonly id: number;
  readonly to: Address;
  /** The name of the node that sent the query. */
  readonly sourceNode: string;
  /** The query's arrival time and deadline, in monotonic milliseconds. */
  readonly arrivalMs: number;
  readonly deadlineMs: number;
  /** How many other members forward the response, as a backup for the direct path. */
  readonly relayFactor: number;
  /** True if the querying node supports large responses and the {@linkcode ResponseFlag.decline} flag. */
  readonly isExtended: boolean;
  readonly isDirect?: boolean;
}

/** Rate limit for logging unsent responses. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/**
 * Limits for the response cache, which is used to answer retried queries. Capping the number and size of entries keeps
 * the cache under 6 MB.
 */
const OUTCOMES_MAX = 4_096;
const OUTCOME_BYTES_MAX = 1_400;

const ASKER_GONE_TEXT = "the member that asked has failed or left";

/**
 * Sends query responses. The transport depends on the response size:
 * - Up to `responseBytesMax` bytes: UDP. The response is also relayed if the query requested relays.
 * - Larger: TCP, if the querying node supports large responses. The response may be queued until the query's deadline.
 *
 * Each TCP response is also announced over UDP, so that the querying node can detect a lost response.
 */
export class ResponseSender {
  readonly #engine: SerfEngine;
  readonly #message = new MsgpackWriter(1024);
  readonly #streams: StreamQueue;
  readonly #limiter: LogLimiter;
  /** Recent UDP replies, cached so that they can be resent if the sender retries its query. Keyed by keyOf(). */
  readonly #outcomes = new Map<string, Uint8Array>();

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#streams = new StreamQueue(engine);
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /** Discards the queued TCP responses. */
  stop(): void {
    this.#streams.stop();
  }

  /** Returns the length of the encoded response in bytes. */
  lengthOf(target: ResponseTarget, payload: Uint8Array): number {
    this.#encode(target, 0, payload);
    return this.#message.length - 1;
  }

  /**
   * Returns the maximum response size for this query. Large responses are allowed only if the reply address belongs to
   * a known member. Otherwise, a forged query could be used to flood any host.
   */
  bytesMaxFor({ isExtended, sourceNode, to }: ResponseTarget): number {
    const { table, options: { responseBytesMax } } = this.#engine;
    const isLongAllowed = isExtended && table.get(sourceNode)?.address.equals(to) === true;
    return isLongAllowed ? Math.max(responseBytesMax, LONG_MESSAGE_BYTES_MAX) : responseBytesMax;
  }

  /**
   * Sends a response, an ack, or a notice that this node will not respond.
   * @param flags a bitmask of ResponseFlag values.
   * @throws {SizeLimitError} if the response is too large. Nothing was sent.
   * @throws {SizeLimitError} if the relay header pushes the response over the limit. The direct copy was still sent.
   * @throws {StateError} if too many large responses are queued. The response was not sent.
   */
  send(target: ResponseTarget, flags: number, payload: Uint8Array | null): void {
    this.#encode(target, flags, payload);
    const bytes = this.#message.length - 1;
    const bytesMax = this.bytesMaxFor(target);
    const isResponse = flags === 0;
    if (bytes > bytesMax) throw new SizeLimitError(`${RESPONSE_TOO_LARGE} of ${bytesMax} bytes`);
    if (this.#hasGone(target)) return isResponse ? this.#onUnsent(target, ASKER_GONE_TEXT) : undefined;
    if (isResponse && this.#isLong(bytes, bytesMax)) return this.#sendLong(target);
    if (target.isDirect && (flags & ResponseFlag.ack) === 0 && bytes <= OUTCOME_BYTES_MAX) {
      setNewest(this.#outcomes, keyOf(target), this.#message.copy(), OUTCOMES_MAX);
    }
    this.#engine.memberlist.sendUser(target.to, this.#message.view());
    this.#sendThroughRelays(target);
  }

  /** Resends the cached reply when the sender retries its query. @returns false if nothing is cached. */
  repeat(target: ResponseTarget): boolean {
    const outcome = this.#outcomes.get(keyOf(target));
    if (outcome !== undefined) this.#engine.memberlist.sendUser(target.to, outcome);
    return outcome !== undefined;
  }

  /** Tells the query's sender that this node will not respond. @param fault the reason, if there is one. */
  decline(target: ResponseTarget, fault?: string): void {
    this.#notify(target, ResponseFlag.decline, fault);
  }

  /**
   * Tells the querying node that this node has a response. This lets the querying node detect a lost response.
   * @param fault the error message, if the response could not be sent.
   */
  announce(target: ResponseTarget, fault?: string): void {
    if (this.#engine.table.get(target.sourceNode)?.isExtended !== true) return;
    this.#notify(target, ResponseFlag.ack | ResponseFlag.announcement, fault);
  }

  /**
   * True if a response should be sent over TCP, which happens in two cases:
   * - The response exceeds `responseBytesMax`.
   * - The response does not fit in one packet, and the receiver accepts responses over TCP.
   */
  #isLong(bytes: number, bytesMax: number): boolean {
    const { broadcasts, options: { responseBytesMax } } = this.#engine;
    return bytes > responseBytesMax || bytesMax > responseBytesMax && broadcasts.isLong(bytes);
  }

  #notify(target: ResponseTarget, flags: number, fault: string | undefined): void {
    try {
      this.send(target, flags, fault === undefined ? null : encodeText(fault));
    } catch (error) {
      // Ignore size errors, because this message is optional. Without it, the query simply times out.
      if (!(error instanceof SizeLimitError)) throw error;
    }
  }

  /**
   * True if the querying node has failed or left since the query arrived. Replying would be unsafe, because another
   * program may now be using that node's address.
   */
  #hasGone({ sourceNode, arrivalMs }: ResponseTarget): boolean {
    const member = this.#engine.table.get(sourceNode);
    const isGone = member?.status === MemberStatus.failed || member?.status === MemberStatus.left;
    return isGone && member.goneMs > arrivalMs;
  }

  #sendLong(target: ResponseTarget): void {
    const message = this.#message.copy();
    const take = () => {
      const isLate = this.#engine.clock.nowMs() >= target.deadlineMs;
      if (!isLate && !this.#hasGone(target)) return message;
      this.#onUnsent(target, isLate ? "it did not get its turn before the deadline" : ASKER_GONE_TEXT);
      return undefined;
    };
    const onEnd = (error?: Error) => {
      if (error === undefined) return;
      this.#onUnsent(target, error.message);
      this.decline(target, error.message);
    };
    const isQueued = this.#streams.add({ to: target.to, bytes: message.length, take, onEnd });
    if (!isQueued) throw new StateError(`${TOO_MANY} long responses`);
    this.announce(target);
  }

  #onUnsent({ sourceNode }: ResponseTarget, why: string): void {
    this.#limiter.log(LogLevel.warn, `serf: Failed to send a response to ${sourceNode}: ${why}`);
  }

  #encode({ lTime, id }: ResponseTarget, flags: number, payload: Uint8Array | null): void {
    this.#message.reset();
    this.#message.byte(MessageType.user);
    encodeQueryResponse(this.#message, { lTime, id, from: this.#engine.localName, flags, payload });
  }

  #sendThroughRelays({ to, sourceNode, relayFactor }: ResponseTarget): void {
    const { table, options } = this.#engine;
    if (relayFactor === 0 || table.size < relayFactor + 1) return;
    const wrapped = wrapForRelay(to, sourceNode, this.#message.view());
    if (wrapped.length - 1 > options.responseBytesMax) {
      throw new SizeLimitError(`relayed ${RESPONSE_TOO_LARGE} of ${options.responseBytesMax} bytes`);
    }
    sendToRelays(this.#engine, wrapped, relayFactor);
  }
}

function keyOf({ to, id }: ResponseTarget): string {
  return `${to} ${id}`;
}
