/** The interfaces through which memberlist calls Serf. */
import type { Address } from "../base/address.ts";
import type { BroadcastSink } from "./state/broadcast_queue.ts";
import type { NodeState } from "./state/node_state.ts";

/**
 * The objects that memberlist calls. In an agent, each is one of Serf's. All calls are synchronous. Unless a method says
 * otherwise, byte arrays in parameters are valid only during the call.
 */
export interface MemberlistDelegate {
  readonly router: {
    /** Called for each received user message. @param message without its type byte 8. It can be malformed. */
    onMessage(message: Uint8Array): void;
    /**
     * Called instead of `onMessage` for a message that has arrived over TCP.
     * @returns the reply, which is valid until the next call, or null for no reply.
     */
    onRequest?(message: Uint8Array): Uint8Array | null;
  };
  readonly broadcasts: {
    /**
     * Adds Serf's queued messages to a gossip packet. Each message begins with type byte 8. This method must not send
     * anything, because all packets are built in the same buffer.
     */
    fill(sink: BroadcastSink): void;
    /** True if Serf has queued messages. Read very often, so it must be fast. */
    readonly waiting: boolean;
  };
  /** The user state, which is Serf's part of a push/pull. */
  readonly states: {
    /** True if a periodic push/pull of this node can do without what members fetch from each other. */
    readonly mayBeBrief?: boolean;
    /** @param isBrief true to leave that out. @returns an array that is valid until the next call. */
    encode(isBrief: boolean): Uint8Array;
    /**
     * Merges the user state of another member.
     *
     * @param state valid until the last step of the merge.
     * @param join true if the push/pull belongs to a join.
     * @returns the steps of the merge. Other messages are handled between the steps.
     * @throws {WireError} when the state is malformed.
     */
    merge(state: Uint8Array, join: boolean): Iterable<undefined>;
  };
  readonly coordinates: {
    /** @returns the payload of an ack to a UDP ping: version byte and coordinate. Valid until the next call. */
    payload(): Uint8Array;
    /** The node `name` has acknowledged a direct UDP ping. @param payload empty if the ack had no payload. */
    onPing(name: string, rttMs: number, payload: Uint8Array): void;
  };
  readonly nodeEvents: {
    /** A node is now alive. Before, it was unknown, was dead or had left. */
    onJoin(node: NodeState): void;
    /** A node is now dead or has left; see `node.status` and `node.reason`. */
    onLeave(node: NodeState): void;
    /** A push/pull lists a node as left with this incarnation. It is called before the user state is merged. */
    onListedLeft?(name: string, incarnation: number): void;
    /** The metadata of a node has changed. */
    onUpdate(node: NodeState): void;
    /** A node was removed because the table was full and the node never answered a ping. */
    onEvicted(node: NodeState): void;
  };
  readonly conflicts: {
    /** Another node uses the name of `existing`. `existing` can be the local node. */
    onConflict(existing: NodeState, otherIp: Uint8Array, otherPort: number): void;
  };
  readonly intents?: {
    /** Another member has missed that the node `name` has left. */
    repeatLeave(name: string): void;
  };
  readonly callers?: {
    /**
     * Joins the cluster of a node that lists this node as a member, while this node is alone. It has probably restarted.
     * @param done called once, at the end of the join.
     */
    join(address: Address, done: () => void): void;
  };
}
