/** Decodes and dispatches incoming Serf messages, and rebroadcasts the new ones. */
import { Address } from "../../base/address.ts";
import { WireError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import type { Metric } from "../../base/metrics.ts";
import { LogLevel } from "../../base/ports.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import type { Extension } from "../extension.ts";
import type { SerfEngine } from "../engine.ts";
import type { EventLog } from "../event_log/event_log.ts";
import { decodeUserEvent } from "../events/event_messages.ts";
import { decodeJoin, decodeLeave } from "../intents/intent_messages.ts";
import type { Intents } from "../intents/intents.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { SerfMessageType } from "./message_type.ts";
import { decodeQuery, decodeQueryResponse } from "../queries/query_messages.ts";
import type { QueryResponder } from "../queries/query_responder.ts";
import { decodeRelay } from "../queries/relay_message.ts";

/** Rate limit for logging dropped messages (malformed, unknown, too old or over a limit). */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;
/** Rate limit for debug logging of received messages. */
const DETAILS_BURST = 1_000;
const DETAILS_PER_SECOND = 10;

/** Maximum size of a relayed message: the largest datagram payload minus memberlist's type byte. */
const RELAY_BYTES_MAX = 65_506;

/** Log prefixes for decoding errors, indexed by message type. */
const DECODE_FAULT_TEXTS: readonly string[] = [
  "Error decoding leave message",
  "Error decoding join message",
  "",
  "Error decoding user event message",
  "Error decoding query message",
  "Error decoding query response message",
  "",
  "",
  "",
  "Error decoding relay header",
  "Error decoding event log message",
];

/**
 * Handles incoming messages. Messages are rebroadcast verbatim to preserve unknown fields. Malformed messages are
 * counted, logged (with a rate limit) and dropped.
 */
export class MessageRouter {
  readonly #engine: SerfEngine;
  readonly #intents: Intents;
  readonly #responder: QueryResponder;
  readonly #events: EventLog;
  readonly #extension: Extension;
  readonly #limiter: LogLimiter;
  readonly #details: LogLimiter;
  readonly #receivedBytes: Metric;
  #malformed = 0;
  #unknown = 0;

  constructor(
    engine: SerfEngine,
    intents: Intents,
    responder: QueryResponder,
    events: EventLog,
    extension: Extension,
  ) {
    const { clock, logger, metrics } = engine;
    this.#engine = engine;
    this.#intents = intents;
    this.#responder = responder;
    this.#events = events;
    this.#extension = extension;
    this.#receivedBytes = metrics.named("sample", "serf.msgs.received");
    this.#limiter = new LogLimiter(clock, logger, LOG_BURST, LOG_PER_SECOND);
    this.#details = new LogLimiter(clock, logger, DETAILS_BURST, DETAILS_PER_SECOND);
  }

  /** Number of malformed messages. */
  get malformed(): number {
    return this.#malformed + this.#events.malformed;
  }

  /** Number of messages received with an unknown or unexpected type, such as a push/pull sent as gossip. */
  get unknown(): number {
    return this.#unknown;
  }

  /**
   * Handles an incoming message, which may be malformed.
   * @param message Serf's type byte and body. The caller can reuse the bytes after the call.
   */
  onMessage(message: Uint8Array): void {
    this.#handle(message, false);
  }

  /** Like {@linkcode onMessage}, but for a message received over TCP. @returns the reply, or null to send none. */
  onRequest(message: Uint8Array): Uint8Array | null {
    return this.#handle(message, true);
  }

  /** Like {@linkcode onMessage}, but for a query that the local node sent. */
  onOwnQuery(message: Uint8Array): void {
    this.#onQuery(message, true);
  }

  #handle(message: Uint8Array, isRequest: boolean): Uint8Array | null {
    if (message.length === 0) return null;
    this.#receivedBytes.record(message.length);
    try {
      const isLog = message[0] === SerfMessageType.eventLog && this.#events.intake.isExtended;
      if (isLog) return this.#events.onMessage(message, isRequest);
      if (isRequest && message[0] === SerfMessageType.extension) return this.#extension.answer(message);
      this.#dispatch(message);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#malformed++;
      this.#limiter.log(LogLevel.error, `serf: ${DECODE_FAULT_TEXTS[message[0]!]}: ${error.message}`);
    }
    return null;
  }

  #dispatch(message: Uint8Array): void {
    switch (message[0]) {
      case SerfMessageType.leave:
        return this.#onLeave(message);
      case SerfMessageType.join:
        return this.#onJoin(message);
      case SerfMessageType.userEvent:
        return this.#onUserEvent(message);
      case SerfMessageType.query:
        return this.#onQuery(message, false);
      case SerfMessageType.queryResponse:
        return this.#onQueryResponse(message);
      case SerfMessageType.relay:
        return this.#onRelay(message);
      default:
        return this.#onUnknown(message[0]!);
    }
  }

  #onJoin(message: Uint8Array): void {
    const { lTime, node } = decodeJoin(message, 1, message.length);
    this.#debug("messageJoinType", node);
    if (this.#intents.onJoin(lTime, node)) this.#engine.broadcasts.passOn("intent", message, "routine");
  }

  #onLeave(message: Uint8Array): void {
    const { lTime, node, prune } = decodeLeave(message, 1, message.length);
    this.#debug("messageLeaveType", node);
    if (this.#intents.onLeave(lTime, node, prune)) this.#engine.broadcasts.passOn("intent", message);
  }

  #onUserEvent(message: Uint8Array): void {
    const event = decodeUserEvent(message, 1, message.length);
    const { name, lTime } = event;
    this.#debug("messageUserEventType", name);
    const verdict = this.#events.intake.onGossip(event, message);
    if (verdict === "old") this.#warnOfOld("event", name, lTime, this.#engine.eventClock.time);
    if (verdict === "full") this.#warnOfFull("event", name, lTime);
  }

  #onQuery(message: Uint8Array, isOwn: boolean): void {
    const query = decodeQuery(message, 1, message.length);
    this.#debug("messageQueryType", query.name);
    this.#responder.receive(query, message, isOwn);
  }

  #onQueryResponse(message: Uint8Array): void {
    const response = decodeQueryResponse(message, 1, message.length);
    this.#debug("messageQueryResponseType", response.from);
    this.#engine.collector.onResponse(response);
  }

  #onRelay(message: Uint8Array): void {
    const { ip, port, inner } = decodeRelay(message, 1, message.length);
    const to = Address.fromBytes(ip, port);
    if (to === undefined || port === 0) throw new WireError("the destination is not a valid address");
    // Reject messages that are too large for a datagram before memberlist tries to compress them.
    if (inner.length > RELAY_BYTES_MAX) throw new WireError("the relayed message is too long for a packet");
    this.#debug("Relaying response to addr", `${to}`);
    const forwarded = new Uint8Array(inner.length + 1);
    forwarded[0] = MessageType.user;
    forwarded.set(inner, 1);
    this.#engine.memberlist.sendUser(to, forwarded);
  }

  #onUnknown(type: number): void {
    this.#unknown++;
    this.#limiter.log(LogLevel.warn, `serf: Received message of unknown type: ${type}`);
  }

  #warnOfOld(what: string, name: string, lTime: LamportTime, now: LamportTime): void {
    const text = `received old ${what} ${name} from time ${lTime} (current: ${now})`;
    this.#limiter.log(LogLevel.warn, `serf: ${text}`);
  }

  #warnOfFull(what: string, name: string, lTime: LamportTime): void {
    this.#limiter.log(LogLevel.warn, `serf: dropped ${what} ${name}: too many messages with time ${lTime}`);
  }

  #debug(what: string, about: string): void {
    if (this.#details.admits(LogLevel.debug)) this.#details.log(LogLevel.debug, `serf: ${what}: ${about}`);
  }
}
