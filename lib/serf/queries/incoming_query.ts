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
 * An incoming query moves through these states:
 * ```
 * open --respond()------------------------> answered
 *   +----no handler or client responds----> declined
 *   +----deadline-------------------------> closed
 * ```
 * "declined" means that this node told the sender not to expect a response. Declines are never sent to HashiCorp's
 * agents, which do not understand them.
 *
 * The payload is copied, because the packet buffer is only valid briefly.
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
  /** Why the latest response was not sent. */
  #fault: string | undefined = undefined;
  /**
   * Number of event handlers and RPC clients that may still respond. When it drops to 0, this node tells the sender not
   * to expect a response. It starts at 1 so that it cannot reach 0 before every handler and client has seen the query.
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
    // A handler or client has taken the query, so "no handler" is no longer a valid reason for not responding.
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
   * Immediately tells the query's sender why no response was sent. release() also reports the reason, but possibly too
   * late, because an RPC client can keep the query open until the deadline.
   */
  reportUnsent(why: string): void {
    if (this.#isAnswered) return;
    this.#fault = why;
    this.#responses.announce(this, why);
  }
}
