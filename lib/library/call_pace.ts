/**
 * Flow control for outgoing calls (queries and requests). Only a limited number of calls can be in flight at a time. A
 * call is in flight until its recipients acknowledge it. The code uses the word "fresh" for in-flight calls.
 *
 * When a member or the network is overloaded, acks arrive late, so fewer calls start per second. A slow handler does
 * not delay acks, because they are sent before the handler runs.
 */
import { BURST_MEMBERS_MAX, type QueryParams } from "../serf/queries/query_sender.ts";
import type { Load, Ticket } from "./call_queue.ts";

/**
 * How long a call is assumed to be in flight when acks are disabled. Up to 8 small queries can be in flight at a time,
 * so 80 ms allows 100 queries per second, which gossip can handle.
 */
const FRESH_MS = 80;
/**
 * The maximum time to wait for acks. A limit is needed because a failed member never sends an ack. The timeout is long
 * so that overloaded members can recover. With a shorter timeout, new calls would start while old calls were still
 * being retransmitted.
 */
const ACKS_MS = 4_000;
/** The maximum wait for acks in a large cluster, where lost acks are not retransmitted. */
const GOSSIP_ACKS_MS = 1_000;
/**
 * These constants determine a call's _weight_, which is an estimate of its network load.
 * - A request has a weight of 1.
 * - A query has a weight of 4 per 160 bytes, including the header. The weight is capped at 32, because very large
 *   queries are sent over TCP.
 */
const QUERY_HEADER_BYTES = 120;
const UNIT_BYTES = 160;
const UNIT_WEIGHT = 4;
const UNITS_MAX = 8;
/**
 * The estimated network load that each recipient adds by replying. The value is chosen so that acks and responses fill
 * only half of the socket's receive buffer.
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
 * Enables acks when many calls are sent in a burst. The call queue uses the acks for flow control.
 * @param others the number of other calls in the same queue, whether waiting or running.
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
