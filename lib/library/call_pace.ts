/**
 * Limits how many calls (queries and requests) can be in flight. A call counts toward the limit only while it is
 * "fresh", meaning that its recipients have not acknowledged it yet. New calls therefore slow down when a member or the
 * network is overloaded, but not when a handler is slow to answer.
 */
import { BURST_MEMBERS_MAX, type QueryParams } from "../serf/queries/query_sender.ts";
import type { Load, Ticket } from "./call_queue.ts";

/**
 * How long a call is assumed to be in flight if it does not ask for acks. This value allows 100 short queries per
 * second, a rate that gossip can handle.
 */
const FRESH_MS = 80;
/**
 * The maximum time to wait for acks. A limit is needed because a failed member never sends its ack. If the limit were
 * lower, new calls would pile on top of retransmissions and keep overloaded members from recovering.
 */
const ACKS_MS = 4_000;
/** The maximum wait for acks in a large cluster, where lost acks are not retransmitted. */
const GOSSIP_ACKS_MS = 1_000;
/**
 * These constants determine a call's weight, an estimate of the network load that it causes. A request weighs 1. A
 * query weighs 4 for every 160 bytes, including its header. The weight is capped, because very large queries are sent
 * over TCP.
 */
const QUERY_HEADER_BYTES = 120;
const UNIT_BYTES = 160;
const UNIT_WEIGHT = 4;
const UNITS_MAX = 8;
/**
 * The load that each recipient of a call causes by sending an ack and a response. The value is chosen so that the
 * replies to all in-flight calls fill half of a socket buffer.
 */
const WEIGHT_PER_MEMBER = 0.5;
/** A query counts as part of a burst if at least this many other queries are pending. */
const BURST_QUERIES_MIN = 4;

/**
 * Estimates a call's network load, and assigns the call to a queue (a "lane"). Requests get a separate lane for each
 * recipient, so an unresponsive member does not delay requests to other members.
 */
export function loadOf(name: string, payload: Uint8Array | null, params: QueryParams): Load {
  if (params.isRequest) return { lane: `to ${params.filterNodes[0]}`, weight: 1, freshMs: FRESH_MS };
  const units = Math.ceil((QUERY_HEADER_BYTES + name.length + (payload?.length ?? 0)) / UNIT_BYTES);
  return { lane: "queries", weight: Math.min(units, UNITS_MAX) * UNIT_WEIGHT, freshMs: FRESH_MS };
}

/**
 * Turns on acks if the call is part of a burst, so that the acks can control the sending rate.
 * @param others the number of other queued or running calls in the same lane.
 */
export function paced(params: QueryParams, others: number): QueryParams {
  if (others < BURST_QUERIES_MIN) return params;
  return { ...params, requestAck: true, isBurst: !params.isRequest };
}

/** Tells the call queue when all recipients have acknowledged or answered a call. */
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
