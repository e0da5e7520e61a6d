/** The record of one node. */
import type { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { ANNOUNCED, type StatusReason } from "../../base/status_reason.ts";
import type { Suspicion } from "./suspicion.ts";

/** The status of a node. Push/pull messages contain these numbers. */
export const NodeStatus = { alive: 0, suspect: 1, dead: 2, left: 3 } as const;
export type NodeStatus = typeof NodeStatus[keyof typeof NodeStatus];

/** The maximum size of a node's metadata in bytes. HashiCorp's agents do not start with longer metadata. */
export const META_BYTES_MAX = 512;
/**
 * Only a forged message takes an incarnation this high, and at 2^32 - 1 a node can no longer refute or change its tags.
 * So members soon forget such an incarnation after the node's end, and a restart frees the node.
 */
export const INCARNATION_FORGED = 2 ** 31;
/**
 * The maximum size of a node's name in bytes of UTF-8. With this limit, every message about a node fits into a packet.
 */
export const NAME_BYTES_MAX = 512;

/**
 * The six version bytes of an alive message: minimum, maximum and current version of memberlist's protocol (p) and of
 * Serf's protocol (d). Nodes with equal versions usually share one read-only record; see {@linkcode sharedVersions}.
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
 * What the node table knows about one node. A record never changes: `NodeTable.change` replaces it by a changed copy.
 * So after a change, read the record again. Exception: the record of the local node is a {@linkcode LocalNode}.
 */
export class NodeState {
  readonly status: NodeStatus;
  readonly incarnation: number = 0;
  /** The time of the last status change in monotonic milliseconds. */
  readonly statusChangeMs: number;
  /** Why the node has its status. */
  readonly reason: StatusReason = ANNOUNCED;
  readonly address: Address;
  /** At most {@linkcode META_BYTES_MAX} bytes. Read-only, because nodes with equal metadata can share one array. */
  readonly meta: Uint8Array = NO_BYTES;
  readonly versions: Readonly<NodeVersions> = NO_VERSIONS;
  /** True if the node has answered a ping at its current address. Only probe.ts sets this field to true. */
  readonly hasAnswered: boolean = false;
  /** Defined only while `status` is suspect. */
  readonly suspicion: Suspicion | undefined = undefined;

  /** @param others the fields that differ from the defaults. */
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

  /** The IP address that the node announced, 4 or 16 bytes. Messages about the node contain these bytes unchanged. */
  get ip(): Uint8Array {
    return this.address.ip;
  }

  get port(): number {
    return this.address.port;
  }
}

/** The fields of a {@linkcode NodeState} that can differ in a changed copy. */
export type NodeChanges = Partial<Omit<NodeState, "name" | "ip" | "port">>;

/**
 * The record of the local node. It changes in place, so that all parts of the memberlist can keep a reference to it.
 * Only local_member.ts changes it after the start of the memberlist.
 */
export type LocalNode = { -readonly [Field in keyof NodeState]: NodeState[Field] };

/** True if the node is dead or has left the cluster. */
export function isGone(node: Readonly<NodeState>): boolean {
  return node.status === NodeStatus.dead || node.status === NodeStatus.left;
}

const NO_VERSIONS: Readonly<NodeVersions> = { pMin: 0, pMax: 0, pCur: 0, dMin: 0, dMax: 0, dCur: 0 };
