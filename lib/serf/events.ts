/** The events that Serf delivers to the agent: member events, user events and queries. They are not coalesced. */
import type { EventNumber } from "./events/event_messages.ts";
import type { LamportTime } from "./lamport/lamport_clock.ts";
import type { MemberEvent } from "./members/member.ts";

/** A user event sent by the local node or by a peer. See protocol.md D.4. */
export interface UserEvent {
  readonly type: "user";
  readonly lTime: LamportTime;
  readonly name: string;
  /** The event's payload, or null if there is none. The receiver may keep the bytes, but must not modify them. */
  readonly payload: Uint8Array | null;
  /** True if the receiver may skip this event when a newer event has the same name. */
  readonly coalesce: boolean;
  /**
   * The event's position in its sender's event log. Absent if a standard member sent the event, or if the event arrived
   * in a push/pull from a standard member.
   */
  readonly id?: EventNumber;
  /** True if a newer event with the same name was already delivered. Applies only to events that allow coalescing. */
  readonly isOutdated?: boolean;
}

/** A query whose filters match this node. See protocol.md D.5. */
export interface QueryEvent {
  readonly type: "query";
  readonly lTime: LamportTime;
  /** An unsigned 32-bit integer. Together with `lTime`, it identifies the query. */
  readonly id: number;
  readonly name: string;
  /** The query's payload, or null if there is none. The receiver may keep the bytes, but must not modify them. */
  readonly payload: Uint8Array | null;
  /** The name of the node that sent the query. */
  readonly sourceNode: string;
  /**
   * True if the sender always expects an answer: either a response or an error message. See {@linkcode reportUnsent}
   * and request_faults.ts.
   */
  readonly isRequest?: boolean;
  /** When the query expires, in monotonic milliseconds. Late responses are rejected. */
  readonly deadlineMs: number;
  /**
   * Tells Serf that the caller intends to respond. Must be called before the event callback returns. If nobody calls
   * this method, the query's sender does not wait for a response from this node.
   */
  claim(): void;
  /**
   * Undoes one {@linkcode claim} call when there will be no response after all. Does nothing once a response has been
   * sent.
   */
  release(): void;
  /**
   * Sends the response. A query can be answered only once, and only before the deadline. Delivery is not guaranteed,
   * because responses normally travel over UDP.
   * @param payload the response body. The bytes are copied, so the caller can reuse the buffer.
   * @throws {StateError} `response already sent`, `response is past the deadline` or `too many long responses`.
   * @throws {SizeLimitError} `response exceeds limit of N bytes`. The caller can retry with a shorter response.
   * @throws {SizeLimitError} `relayed response exceeds limit of N bytes`. The direct response was still sent.
   */
  respond(payload: Uint8Array): void;
  /**
   * Tells the query's sender why there will be no response. If `isRequest` is set, any reason may be reported. For
   * other queries, report only that a handler failed or that the response could not be sent.
   */
  reportUnsent?(why: string): void;
}

export type SerfEvent = MemberEvent | UserEvent | QueryEvent;
