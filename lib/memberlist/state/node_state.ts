/** Defines the record that the node table keeps for each node, the possible node statuses, and related size limits. */
import type { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { ANNOUNCED, type StatusReason } from "../../base/status_reason.ts";
import type { Writable } from "../../base/writable.ts";
import type { Suspicion } from "./suspicion.ts";

/** A node's status. The numeric values are sent on the wire in push/pull messages. */
export const NodeStatus = { alive: 0, suspect: 1, dead: 2, left: 3 } as const;
export type NodeStatus = typeof NodeStatus[keyof typeof NodeStatus];

/** The maximum size of a node's metadata in bytes. HashiCorp's agents refuse to start with larger metadata. */
export const META_BYTES_MAX = 512;
/**
 * Incarnation numbers at or above this value are assumed to be forged.
 *
 * A forged message can push a node's incarnation to the maximum (2^32 - 1) or close to it. Once the number cannot be
 * incremented, the node can no longer refute suspicions or change its tags. Members therefore forget any incarnation in
 * the upper half of the range soon after the node dies or leaves, so that the node can recover by restarting.
 */
export const INCARNATION_FORGED = 2 ** 31;
/** The maximum length of a node name in UTF-8 bytes. This ensures that every membership message fits in a packet. */
export const NAME_BYTES_MAX = 512;

/**
 * A node's minimum, maximum and current protocol versions, as sent in an `alive` message. Fields starting with `p` are
 * for memberlist, and fields starting with `d` are for Serf. Nodes with identical versions usually share one read-only
 * object (see {@linkcode sharedVersions}).
 */
export interface NodeVersions {
  pMin: number;
  pMax: number;
  pCur: number;
  dMin: number;
  dMax: number;
  dCur: number;
}

/**
 * A node's record in the node table. All records except the {@linkcode LocalNode} are immutable. `NodeTable.change`
 * creates a new record, so look the node up again after a change.
 */
export class NodeState {
  readonly status: NodeStatus;
  readonly incarnation: number = 0;
  /** The time of the last status change in monotonic milliseconds. */
  readonly statusChangeMs: number;
  /** The reason for the current status. */
  readonly reason: StatusReason = ANNOUNCED;
  readonly address: Address;
  /**
   * The node's metadata, at most {@linkcode META_BYTES_MAX} bytes. Do not modify the array, because other nodes may
   * share it.
   */
  readonly meta: Uint8Array = NO_BYTES;
  readonly versions: Readonly<NodeVersions> = NO_VERSIONS;
  /** True if the node has answered a ping at its current address. Only probe.ts sets this field to true. */
  readonly hasAnswered: boolean = false;
  /** The state of the suspicion timer. Defined only while `status` is `suspect`. */
  readonly suspicion: Suspicion | undefined = undefined;

  /** @param others initial values for any other fields. */
  constructor(
    readonly name: string,
    address: Address,
    status: NodeStatus,
    nowMs: number,
    others: NodeChanges = {},
  ) {
    this.address = address;
    this.status = status;
    this.statusChangeMs = nowMs;
    Object.assign(this, others);
  }

  /** The node's advertised IP address (4 or 16 bytes). It is relayed exactly as announced. */
  get ip(): Uint8Array {
    return this.address.ip;
  }

  get port(): number {
    return this.address.port;
  }
}

/** The {@linkcode NodeState} fields that can be updated. */
export type NodeChanges = Partial<Omit<NodeState, "name" | "ip" | "port">>;

/**
 * The local node's record. Updates are made in place, so components can safely keep a reference. After startup, only
 * local_member.ts and `Memberlist.moveTo` modify the record.
 */
export type LocalNode = Writable<NodeState>;

/** True if the node is dead or has left the cluster. */
export function isGone(node: Readonly<NodeState>): boolean {
  return node.status === NodeStatus.dead || node.status === NodeStatus.left;
}

const NO_VERSIONS: Readonly<NodeVersions> = { pMin: 0, pMax: 0, pCur: 0, dMin: 0, dMax: 0, dCur: 0 };
