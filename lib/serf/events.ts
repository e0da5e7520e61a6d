/** The events that Serf delivers to the agent: member events, user events and queries. They are not coalesced. */
import type { EventNumber } from "./events/event_messages.ts";
import type { LamportTime } from "./lamport/lamport_clock.ts";
import type { MemberEvent } from "./members/member.ts";

/** A user event that the local node or another node sent. See protocol.md D.4. */
export interface UserEvent {
  readonly type: "user";
  readonly lTime: LamportTime;
  readonly name: string;
  /** null if there is no payload. The receiver can keep the bytes, but must not change them. */
  readonly payload: Uint8Array | null;
  /** True if the receiver may skip this event when a newer event has the same name. */
  readonly coalesce: boolean;
  /** The place in the sender's log. Missing if an older agent has sent the event, or has had it in a push/pull. */
  readonly id?: EventNumber;
  /** True if its sender has asked for coalescing, and a newer one with its name was delivered before it. */
  readonly isOutdated?: boolean;
}

/** A query with filters that match this node. See protocol.md D.5. */
export interface QueryEvent {
  readonly type: "query";
  readonly lTime: LamportTime;
  /** An unsigned 32-bit integer. Together with `lTime`, it identifies the query. */
  readonly id: number;
  readonly name: string;
  /** null if there is no payload. The receiver can keep the bytes, but must not change them. */
  readonly payload: Uint8Array | null;
  /** The name of the node that sent the query. */
  readonly sourceNode: string;
  /** True if the sender wants to know why it gets no response. See {@linkcode reportUnsent} and request_faults.ts. */
  readonly isRequest?: boolean;
  /** The end of the query, in milliseconds of the monotonic clock. Later responses are refused. */
  readonly deadlineMs: number;
  /**
   * Tells Serf that a response will follow. Call this method before the callback that received the event returns. If
   * no receiver calls it, the node that sent the query does not wait for this node.
   */
  claim(): void;
  /**
   * Undoes one call of {@linkcode claim}. Call this method if no response will follow. Has no effect after a response.
   */
  release(): void;
  /**
   * Sends the response. Only one response is possible, and only before the deadline. A response can be lost, because it
   * is normally sent in a datagram.
   *
   * @param payload is copied.
   * @throws {StateError} `response already sent`, `response is past the deadline`, `too many long responses`.
   * @throws {SizeLimitError} `response exceeds limit of N bytes`: a shorter response is still possible.
   *   `relayed response exceeds limit of N bytes`: the response was sent directly, but not through relays.
   */
  respond(payload: Uint8Array): void;
  /** Tells the node that sent the query why it gets no response. Unless it is a request: only if there was one. */
  reportUnsent?(why: string): void;
}

export type SerfEvent = MemberEvent | UserEvent | QueryEvent;
