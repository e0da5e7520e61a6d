/** Defines the callbacks that memberlist uses to pass messages and membership changes up to the Serf layer. */
import type { Address } from "../base/address.ts";
import type { BroadcastSink } from "./state/broadcast_queue.ts";
import type { NodeState } from "./state/node_state.ts";

/**
 * The callbacks that memberlist invokes. In an agent, Serf implements all of them. All calls are synchronous. Unless
 * noted otherwise, byte array arguments are valid only during the call.
 */
export interface MemberlistDelegate {
  readonly router: {
    /**
     * Called for each incoming `user` message. Serf sends its data in messages of this type.
     * @param message the message without its leading type byte (8). May be malformed.
     */
    onMessage(message: Uint8Array): void;
    /**
     * Called instead of `onMessage` for messages received over TCP.
     * @returns the reply, which is valid until the next call, or null for no reply.
     */
    onRequest?(message: Uint8Array): Uint8Array | null;
  };
  readonly broadcasts: {
    /**
     * Adds Serf's queued messages to a gossip packet. Each message begins with type byte 8. Do not send anything from
     * this method: all packets share one buffer, so sending would overwrite the gossip packet.
     */
    fill(sink: BroadcastSink): void;
    /** True if Serf has queued messages. This is on a hot path, so it must be fast. */
    readonly waiting: boolean;
    /** True while a caller is waiting for one of Serf's messages to be sent. */
    readonly isAwaited?: boolean;
  };
  /** Encodes and merges the state that Serf adds to a push/pull. The memberlist protocol calls this "user state". */
  readonly states: {
    /** True if periodic push/pulls may omit the user events that members can fetch separately. */
    readonly mayBeBrief?: boolean;
    /**
     * Encodes this member's Serf state for a push/pull.
     * @param isBrief true to omit the user events that members can fetch separately.
     * @returns an array that is valid until the next call.
     */
    encode(isBrief: boolean): Uint8Array;
    /**
     * Merges another member's Serf state.
     *
     * @param state valid until the last step of the merge.
     * @param join true if the push/pull is part of a join.
     * @param dialed the address that this node connected to. Undefined if the peer connected.
     * @returns an iterable that performs the merge in steps, so that other messages can be handled in between.
     * @throws {WireError} when the state is malformed.
     */
    merge(state: Uint8Array, join: boolean, dialed?: Address): Iterable<undefined>;
  };
  readonly coordinates: {
    /**
     * Builds the payload for a UDP ack: a version byte followed by this node's network coordinate.
     * @returns an array that is valid until the next call.
     */
    payload(): Uint8Array;
    /**
     * Called when the named node acknowledges a direct UDP ping.
     * @param payload the ack's payload, which may be empty.
     */
    onPing(name: string, rttMs: number, payload: Uint8Array): void;
  };
  readonly nodeEvents: {
    /** Called when a new node joins, or when a node that died or left comes back. */
    onJoin(node: NodeState): void;
    /** Called when a node dies or leaves. See `node.status` and `node.reason`. */
    onLeave(node: NodeState): void;
    /** Called for each node that a push/pull lists as `left`, before Serf's data is merged. */
    onListedLeft?(name: string, incarnation: number): void;
    /** Called when a node's metadata changes. */
    onUpdate(node: NodeState): void;
    /**
     * Called when a node is evicted because the node table is full. Nodes that have answered a probe are never evicted.
     */
    onEvicted(node: NodeState): void;
  };
  readonly conflicts: {
    /** Called when another node uses the same name as `existing`, which may be the local node. */
    onConflict(existing: NodeState, otherIp: Uint8Array, otherPort: number): void;
  };
  readonly intents?: {
    /** Rebroadcasts Serf's `leave` message for the named node, because another member missed it. */
    repeatLeave(name: string): void;
  };
  readonly callers?: {
    /**
     * Joins the cluster through `address`. Called when this node has no peers but receives a ping addressed to its
     * name. This usually means that the node restarted, and other members still remember it.
     * @param done called once, when the join finishes.
     */
    join(address: Address, done: () => void): void;
  };
}
