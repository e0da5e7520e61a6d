/** An incoming query, which this node can answer until its deadline. See protocol.md D.5. */
import type { Address } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import { StateError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import type { QueryEvent } from "../events.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { QueryFlag, type QueryMessage, ResponseFlag } from "./query_messages.ts";
import { RequestFault } from "./request_faults.ts";
import type { ResponseSender, ResponseTarget } from "./response_sender.ts";

const NS_PER_MS = 1_000_000;

/**
 * A query that this node received. The query moves through these states:
 * ```
 * open --respond()------------------------> answered
 *   +----no handler or client responds----> declined
 *   +----deadline-------------------------> closed
 * ```
 * To decline a query, this node tells the sender not to expect a response. HashiCorp's agents do not support that
 * message, so it is never sent to them.
 *
 * The constructor copies the payload, because the packet buffer is only valid briefly.
 */
export class IncomingQuery implements QueryEvent, ResponseTarget {
  readonly type = "query";
  readonly lTime: LamportTime;
  readonly id: number;
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly sourceNode: string;
  readonly arrivalMs: number;
  readonly deadlineMs: number;
  readonly relayFactor: number;
  readonly wantsAck: boolean;
  readonly isExtended: boolean;
  readonly isDirect: boolean;
  readonly isRequest: boolean;
  readonly #clock: Clock;
  readonly #responses: ResponseSender;
  #isAnswered = false;
  /** The error message to send to the querying node if this node declines the query. */
  #fault: string | undefined = undefined;
  /**
   * The number of event handlers and RPC clients that may still respond. The query is declined when the count reaches
   * 0. The count starts at 1 so that it cannot reach 0 during dispatch.
   */
  #claims = 1;

  /** @param to the address of the node that sent the query. */
  constructor(query: QueryMessage, readonly to: Address, clock: Clock, responses: ResponseSender) {
    this.lTime = query.lTime;
    this.id = query.id;
    this.name = query.name;
    this.payload = query.payload?.slice() ?? null;
    this.sourceNode = query.sourceNode;
    this.arrivalMs = clock.nowMs();
    this.deadlineMs = this.arrivalMs + query.timeoutNs / NS_PER_MS - (query.ageMs ?? 0);
    this.relayFactor = query.relayFactor;
    this.wantsAck = (query.flags & QueryFlag.ack) !== 0;
    this.isExtended = (query.flags & QueryFlag.extended) !== 0;
    this.isDirect = (query.flags & QueryFlag.direct) !== 0;
    this.isRequest = (query.flags & QueryFlag.request) !== 0;
    if (this.isRequest) this.#fault = RequestFault.noHandler;
    this.#clock = clock;
    this.#responses = responses;
  }

  /** Sends an ack. @throws {SizeLimitError} when the ack is too long. */
  acknowledge(): void {
    this.#responses.send(this, ResponseFlag.ack | (this.isDirect ? ResponseFlag.receipt : 0), null);
  }

  claim(): void {
    // Clear the default "no handler" error, now that a handler or client has claimed the query.
    if (this.#fault === RequestFault.noHandler) this.#fault = undefined;
    this.#claims++;
  }

  release(): void {
    this.#claims--;
    if (this.#claims > 0 || this.#isAnswered || !this.isExtended) return;
    if (this.#clock.nowMs() < this.deadlineMs) this.#responses.decline(this, this.#fault);
  }

  respond(payload: Uint8Array): void {
    // Skip these checks for an oversized response, so that the size error from send() takes precedence.
    if (this.#responses.lengthOf(this, payload) <= this.#responses.bytesMaxFor(this)) {
      if (this.#isAnswered) throw new StateError("response already sent");
      // Use >= so that a timeout of 0 rejects every response.
      if (this.#clock.nowMs() >= this.deadlineMs) throw new StateError("response is past the deadline");
    }
    try {
      this.#responses.send(this, 0, payload);
    } catch (error) {
      this.reportUnsent(errorText(error));
      throw error;
    }
    this.#isAnswered = true;
  }

  /**
   * Immediately tells the querying node why the response could not be sent. The report cannot wait for release(),
   * because an RPC client may keep the query open until the deadline.
   */
  reportUnsent(why: string): void {
    if (this.#isAnswered) return;
    this.#fault = why;
    this.#responses.announce(this, why);
  }
}
