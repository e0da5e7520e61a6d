/** A member of the cluster, as RPC, event handlers and the CLI show it. */
import type { StatusReason } from "../../base/status_reason.ts";
import type { NodeVersions } from "../../memberlist/state/node_state.ts";

/** The status of a member, with its number on the wire (protocol.md D). */
export const MemberStatus = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 } as const;
export type MemberStatus = typeof MemberStatus[keyof typeof MemberStatus];

/** The names of {@linkcode MemberStatus}, by number. */
export const MEMBER_STATUS_NAMES = ["none", "alive", "leaving", "left", "failed"] as const;

/** One member of the cluster. Only the member table writes to it. */
export interface ListedMember {
  readonly name: string;
  /** The IP address that the member announced: 4 or 16 bytes. */
  ip: Uint8Array;
  port: number;
  /** Reading this field can be slow, because the tags are decoded at each access. */
  readonly tags: ReadonlyMap<string, string>;
  status: MemberStatus;
  /** What this node has seen when the status last changed. */
  readonly reason?: StatusReason;
  versions: Readonly<NodeVersions>;
  /** Increases with every change that RPC clients can see. An encoded copy is valid while the revision is the same. */
  revision: number;
}

/** The types of member events, with HashiCorp's names. */
export type MemberEventType =
  | "member-join"
  | "member-leave"
  | "member-failed"
  | "member-update"
  | "member-reap";

/** One event about one or more members. Only a coalesced event can have several members. */
export interface MemberEvent {
  readonly type: MemberEventType;
  /** The members as they were at the time of the event. */
  readonly members: readonly ListedMember[];
}
