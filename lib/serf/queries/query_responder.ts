/**
 * Handles new queries: sends acks, answers internal queries, and delivers the others as events. See protocol.md D.5,
 * D.7, D.10.
 */
import { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { SizeLimitError, StateError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { decodeText } from "../../wire/text.ts";
import { ResponseDelay } from "./response_delay.ts";
import { encodeConflictResponse } from "../members/conflict_message.ts";
import type { SerfEngine } from "../engine.ts";
import { IncomingQuery } from "./incoming_query.ts";
import { CONFLICT_QUERY, INTERNAL_PREFIX, PING_QUERY } from "./internal_queries.ts";
import { KeyQueries } from "../keys/key_queries.ts";
import { QueryAdmission } from "./query_admission.ts";
import { QueryFilters } from "./query_filters.ts";
import type { QueryMessage } from "./query_messages.ts";
import { ResponseSender } from "./response_sender.ts";

const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/** Handles incoming queries. In large clusters, queries first wait for a short random delay (response_delay.ts). */
export class QueryResponder {
  readonly #engine: SerfEngine;
  readonly #limiter: LogLimiter;
  readonly #admission: QueryAdmission;
  readonly #filters: QueryFilters;
  readonly #responses: ResponseSender;
  readonly #keys: KeyQueries;
  readonly #delay: ResponseDelay;
  readonly #payload = new MsgpackWriter(1024);

  constructor(engine: SerfEngine) {
    const { clock, logger, random, memberlist } = engine;
    this.#engine = engine;
    this.#limiter = new LogLimiter(clock, logger, LOG_BURST, LOG_PER_SECOND);
    this.#admission = new QueryAdmission(engine);
    this.#filters = new QueryFilters(engine);
    this.#responses = new ResponseSender(engine);
    this.#keys = new KeyQueries(engine, this.#responses);
    this.#delay = new ResponseDelay(clock, random, () => memberlist.aliveCount);
  }

  /**
   * Handles a query unless it is a duplicate.
   * @param bytes the encoded query, with Serf's type byte.
   * @param isOwn true if the local node has just sent the query.
   */
  receive(message: QueryMessage, bytes: Uint8Array, isOwn: boolean): void {
    const { clock } = this.#engine;
    const admission = this.#admission.admit(message, bytes, isOwn);
    if (admission === "dropped") return;
    const to = Address.fromBytes(message.addr, message.port);
    if (to === undefined || to.port === 0) return;
    const query = new IncomingQuery(message, to, clock, this.#responses);
    this.#filters.check(message.filters, () => {
      if (admission === "repeated") return this.#onRepeated(query);
      // Skip the random delay for direct queries, because only a few members will respond.
      if (isOwn || query.isDirect) this.#onAccepted(query, true);
      else this.#delay.schedule(query.deadlineMs - clock.nowMs(), () => this.#onAccepted(query, false));
    });
  }

  /** Discards pending queries and unsent responses. */
  stop(): void {
    this.#delay.stop();
    this.#responses.stop();
    this.#keys.stop();
  }

  /**
   * Handles a query that passed the filters.
   * @param isAtOnce true to deliver the query immediately. If false, the query is buffered for in-order delivery.
   */
  #onAccepted(query: IncomingQuery, isAtOnce: boolean): void {
    const { querySorter } = this.#engine;
    if (query.wantsAck || query.isDirect) this.#acknowledge(query);
    if (query.name.startsWith(INTERNAL_PREFIX)) this.#onInternal(query);
    else if (isAtOnce) querySorter.addAndFlush(query);
    else querySorter.add(query);
  }

  #onRepeated(query: IncomingQuery): void {
    if (!this.#responses.repeat(query)) this.#acknowledge(query);
  }

  #acknowledge(query: IncomingQuery): void {
    this.#attempt("failed to send ack", () => query.acknowledge());
  }

  #onInternal(query: IncomingQuery): void {
    if (query.name === PING_QUERY) return;
    if (query.name === CONFLICT_QUERY) return this.#onConflict(query);
    const respond = (answer: Uint8Array): void =>
      this.#attempt("Failed to respond to key query", () => query.respond(answer));
    if (this.#keys.answer(query, respond)) return;
    const verb = query.name.slice(INTERNAL_PREFIX.length);
    this.#limiter.log(LogLevel.warn, `serf: Unhandled internal query '${verb}'`);
  }

  /**
   * Answers a name conflict query, which asks for the address of a named node.
   * - For a known node, responds with the address.
   * - For an unknown node, sends an empty response, because HashiCorp's agents shut down if no one answers.
   * - For the local node, does not respond.
   */
  #onConflict(query: IncomingQuery): void {
    const { localName, table } = this.#engine;
    const payload = query.payload ?? NO_BYTES;
    const name = decodeText(payload, 0, payload.length);
    if (name === localName) return;
    this.#limiter.log(LogLevel.debug, `serf: Got conflict resolution query for '${name}'`);
    this.#payload.reset();
    encodeConflictResponse(this.#payload, table.get(name) ?? null);
    this.#attempt("Failed to respond to conflict query", () => query.respond(this.#payload.view()));
  }

  #attempt(what: string, send: () => void): void {
    try {
      send();
    } catch (error) {
      if (!(error instanceof SizeLimitError || error instanceof StateError)) throw error;
      this.#limiter.log(LogLevel.error, `serf: ${what}: ${error.message}`);
    }
  }
}
