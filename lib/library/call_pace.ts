/**
 * Limits how many calls (queries and requests) can be in flight. A call is "fresh", and counts toward the limit, until
 * its recipients acknowledge it. This way, an overloaded member or network throttles new calls, but a slow handler does
 * not.
 */
import { BURST_MEMBERS_MAX, type QueryParams } from "../serf/queries/query_sender.ts";
import type { Load, Ticket } from "./call_queue.ts";

/** How long a call stays fresh if it requests no acks. Allows 100 short queries per second, which gossip can handle. */
const FRESH_MS = 80;
/**
 * The maximum wait for acks, which never arrive if a member has just failed. With a shorter wait, new calls would pile
 * on top of retransmissions and keep overloaded members from recovering.
 */
const ACKS_MS = 4_000;
/** The maximum wait for acks in a large cluster, where lost acks are not retransmitted. */
const GOSSIP_ACKS_MS = 1_000;
/**
 * A request has a weight of 1. A query has a weight of 4 per 160 bytes, including its header. Very large queries are
 * sent over TCP.
 */
const QUERY_HEADER_BYTES = 120;
const UNIT_BYTES = 160;
const UNIT_WEIGHT = 4;
const UNITS_MAX = 8;
/**
 * The weight per recipient. Each recipient sends an ack and a response, and this value lets the replies to all fresh
 * calls fill half of a socket buffer.
 */
const WEIGHT_PER_MEMBER = 0.5;
/** A query counts as part of a burst if at least this many other queries are pending. */
const BURST_QUERIES_MIN = 4;

/** Requests use one lane per member, so an unresponsive member does not delay requests to other members. */
export function loadOf(name: string, payload: Uint8Array | null, params: QueryParams): Load {
  if (params.isRequest) return { lane: `to ${params.filterNodes[0]}`, weight: 1, freshMs: FRESH_MS };
  const units = Math.ceil((QUERY_HEADER_BYTES + name.length + (payload?.length ?? 0)) / UNIT_BYTES);
  return { lane: "queries", weight: Math.min(units, UNITS_MAX) * UNIT_WEIGHT, freshMs: FRESH_MS };
}

/** @param others the number of other calls in the lane. */
export function paced(params: QueryParams, others: number): QueryParams {
  if (others < BURST_QUERIES_MIN) return params;
  return { ...params, requestAck: true, isBurst: !params.isRequest };
}

/** Keeps a call fresh until all its recipients have acknowledged or answered it. */
export class Arrival {
  readonly #ticket: Ticket;
  readonly #hasAcks: boolean;
  #awaited = new Set<string>();

  constructor(ticket: Ticket, hasAcks: boolean) {
    this.#ticket = ticket;
    this.#hasAcks = hasAcks;
  }

  onAsked(names: readonly string[]): void {
    this.#awaited = new Set(names);
    const waitMs = names.length <= BURST_MEMBERS_MAX ? ACKS_MS : GOSSIP_ACKS_MS;
    if (this.#hasAcks) this.#ticket.keepFresh(Math.ceil(names.length * WEIGHT_PER_MEMBER), waitMs);
  }

  onAck(from: string): void {
    if (this.#awaited.delete(from) && this.#awaited.size === 0) this.#ticket.onArrived();
  }
}
