/**
 * Decides how many calls may be on their way at once. A call makes room for the next one when its members have
 * acknowledged it. So a slow handler does not slow the calls down, but an overloaded member or network does.
 */
import { BURST_MEMBERS_MAX, type QueryParams } from "../serf/queries/query_sender.ts";
import type { Load, Ticket } from "./call_queue.ts";

/** For how long a call is fresh without acks. This allows the 100 short queries a second that gossip carries. */
const FRESH_MS = 80;
/**
 * The longest wait for acks. A member that has just failed sends none. After a shorter wait, new calls would add to the
 * repeats from which overloaded members cannot recover.
 */
const ACKS_MS = 4_000;
/** The same in a large cluster. There, nobody repeats a lost ack. */
const GOSSIP_ACKS_MS = 1_000;
/** A request has the weight 1. A query has 4 for each 160 bytes, with its header. A very long one goes over TCP. */
const QUERY_HEADER_BYTES = 120;
const UNIT_BYTES = 160;
const UNIT_WEIGHT = 4;
const UNITS_MAX = 8;
/** Each member sends an ack and a response. With this weight, those of the fresh calls fill half of a socket's buffer. */
const WEIGHT_PER_MEMBER = 0.5;
/** With this number of other queries, a query belongs to a burst. */
const BURST_QUERIES_MIN = 4;

/** Each member has a lane, so one that does not answer delays only the requests for it. */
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

/** Keeps a call fresh until all its members have acknowledged or answered it. */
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
