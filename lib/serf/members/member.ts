/** Types for cluster members and member events, as exposed to RPC clients, event handlers and the CLI. */
import type { StatusReason } from "../../base/status_reason.ts";
import type { NodeVersions } from "../../memberlist/state/node_state.ts";

/** Member statuses and their wire values (protocol.md D). */
export const MemberStatus = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 } as const;
export type MemberStatus = typeof MemberStatus[keyof typeof MemberStatus];

/** Status names, indexed by {@linkcode MemberStatus}. */
export const MEMBER_STATUS_NAMES = ["none", "alive", "leaving", "left", "failed"] as const;

/** One member of the cluster. Only `MemberTable` may modify these objects. */
export interface ListedMember {
  readonly name: string;
  /** The IP address that the member announced: 4 or 16 bytes. */
  ip: Uint8Array;
  port: number;
  /** The member's tags. They are decoded on every access, which can be slow. */
  readonly tags: ReadonlyMap<string, string>;
  status: MemberStatus;
  /** The reason for the last status change, as observed by this node. */
  readonly reason?: StatusReason;
  versions: Readonly<NodeVersions>;
  /** Increases with every change that RPC clients can see. Use it to tell whether a cached encoding is stale. */
  revision: number;
}

/** Member event types, named as in HashiCorp's Serf. */
export type MemberEventType =
  | "member-join"
  | "member-leave"
  | "member-failed"
  | "member-update"
  | "member-reap";

/** An event about one or more members. Only coalesced events list more than one. */
export interface MemberEvent {
  readonly type: MemberEventType;
  /** The members as they were at the time of the event. */
  readonly members: readonly ListedMember[];
}
