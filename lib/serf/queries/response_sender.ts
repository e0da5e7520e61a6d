/** Sends acks and responses to the node that sent the query, directly and through relays. See protocol.md D.5, D.6. */
import type { Address } from "../../base/address.ts";
import { SizeLimitError, StateError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { LogLevel } from "../../base/ports.ts";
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

/** The query that is answered, and the node that sent it. */
export interface ResponseTarget {
  readonly lTime: LamportTime;
  readonly id: number;
  readonly to: Address;
  /** The name of the node that sent the query. */
  readonly sourceNode: string;
  /** When the query has arrived and when it ends, in milliseconds of the monotonic clock. */
  readonly arrivalMs: number;
  readonly deadlineMs: number;
  /** Number of members that relay the response, in addition to the direct datagram. */
  readonly relayFactor: number;
  /** True if the node that sent the query understands {@linkcode ResponseFlag.decline}, and accepts long responses. */
  readonly isExtended: boolean;
  readonly isDirect?: boolean;
}

/** The maximum burst and rate of log lines about responses that were not sent. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/** The number of remembered responses to direct queries, and the size of each. They take at most 6 MB. */
const OUTCOMES_MAX = 4_096;
const OUTCOME_BYTES_MAX = 1_400;

const ASKER_GONE_TEXT = "the member that asked has failed or left";

/**
 * Sends responses to queries. A response of at most `responseBytesMax` bytes is sent in a datagram, and also through
 * relays if the query requests that. A longer response is sent over TCP if the node that sent the query accepts that.
 * It waits for its turn until the deadline. It is announced in a datagram, so that the node notices if it is lost.
 */
export class ResponseSender {
  readonly #engine: SerfEngine;
  readonly #message = new MsgpackWriter(1024);
  readonly #streams: StreamQueue;
  readonly #limiter: LogLimiter;
  /** The latest responses and declines to direct queries that went in datagrams, by keyOf(). */
  readonly #outcomes = new Map<string, Uint8Array>();

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#streams = new StreamQueue(engine);
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /** Drops the long responses that wait. */
  stop(): void {
    this.#streams.stop();
  }

  /** Returns the length of the encoded response in bytes. */
  lengthOf(target: ResponseTarget, payload: Uint8Array): number {
    this.#encode(target, 0, payload);
    return this.#message.length - 1;
  }

  /**
   * Returns the maximum length of a response to this query. Long responses are only sent to the address of a member,
   * because a forged query can contain the address of any host.
   */
  bytesMaxFor({ isExtended, sourceNode, to }: ResponseTarget): number {
    const { table, options: { responseBytesMax } } = this.#engine;
    const isLongAllowed = isExtended && table.get(sourceNode)?.address.equals(to) === true;
    return isLongAllowed ? Math.max(responseBytesMax, LONG_MESSAGE_BYTES_MAX) : responseBytesMax;
  }

  /**
   * Sends a response, an ack or a decline.
   * @param flags bits of ResponseFlag.
   * @throws {SizeLimitError} in two cases. If the response is too long, nothing was sent. If only the message to the
   *   relays is too long, the response was sent directly, but not through relays.
   * @throws {StateError} `too many long responses`; the response was not sent.
   */
  send(target: ResponseTarget, flags: number, payload: Uint8Array | null): void {
    this.#encode(target, flags, payload);
    const bytes = this.#message.length - 1;
    const bytesMax = this.bytesMaxFor(target);
    const isResponse = flags === 0;
    if (bytes > bytesMax) throw new SizeLimitError(`response exceeds limit of ${bytesMax} bytes`);
    if (this.#hasGone(target)) return isResponse ? this.#onUnsent(target, ASKER_GONE_TEXT) : undefined;
    if (isResponse && this.#isLong(bytes, bytesMax)) return this.#sendLong(target);
    if (target.isDirect && (flags & ResponseFlag.ack) === 0 && bytes <= OUTCOME_BYTES_MAX) {
      setNewest(this.#outcomes, keyOf(target), this.#message.copy(), OUTCOMES_MAX);
    }
    this.#engine.memberlist.sendUser(target.to, this.#message.view());
    this.#sendThroughRelays(target);
  }

  /** Sends the response or the decline to a direct query again. @returns false if there is none yet, or no longer. */
  repeat(target: ResponseTarget): boolean {
    const outcome = this.#outcomes.get(keyOf(target));
    if (outcome !== undefined) this.#engine.memberlist.sendUser(target.to, outcome);
    return outcome !== undefined;
  }

  /** Tells the sender of the query that this node will not respond. @param fault why its response was not sent. */
  decline(target: ResponseTarget, fault?: string): void {
    this.#notify(target, ResponseFlag.decline, fault);
  }

  /** Tells the sender of the query that this node has a response. @param fault why the response was not sent. */
  announce(target: ResponseTarget, fault?: string): void {
    if (this.#engine.table.get(target.sourceNode)?.isModern !== true) return;
    this.#notify(target, ResponseFlag.ack | ResponseFlag.announcement, fault);
  }

  /** True if a response goes over TCP. One that needs fragments is sent in a datagram only if nothing else is accepted. */
  #isLong(bytes: number, bytesMax: number): boolean {
    const { broadcasts, options: { responseBytesMax } } = this.#engine;
    return bytes > responseBytesMax || bytesMax > responseBytesMax && broadcasts.isLong(bytes);
  }

  #notify(target: ResponseTarget, flags: number, fault: string | undefined): void {
    try {
      this.send(target, flags, fault === undefined ? null : encodeText(fault));
    } catch (error) {
      // This error is ignored, because the message is optional. The query then ends at its timeout.
      if (!(error instanceof SizeLimitError)) throw error;
    }
  }

  /** True if the member that asked has failed or left since then. Another program can have its address now. */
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
    if (!isQueued) throw new StateError("too many long responses");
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
      throw new SizeLimitError(`relayed response exceeds limit of ${options.responseBytesMax} bytes`);
    }
    sendToRelays(this.#engine, wrapped, relayFactor);
  }
}

function keyOf({ to, id }: ResponseTarget): string {
  return `${to} ${id}`;
}
