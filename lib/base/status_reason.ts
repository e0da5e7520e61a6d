/**
 * Lists the possible reasons why a member has its current status. The user-facing text is in lib/report/reason_text.ts.
 */

export type ReasonKind =
  /** The member has announced that it is alive. */
  | "announced"
  /** A join message is newer than the leave message. */
  | "rejoined"
  /** This node, `by`, was asked to leave, or to force the member to leave. */
  | "requested"
  /** A leave message has arrived. It does not say whether the member or an operator has sent it. */
  | "leaveMessage"
  /** The member itself has announced that it has left. */
  | "farewell"
  /** A push/pull has listed the member as leaving or left. */
  | "listedLeft"
  /** A push/pull listed the member as failed, with a join at least as recent as the leave that this node knows of. */
  | "listedFailed"
  /** The suspicion started when a probe sent by this node failed. */
  | "unanswered"
  /** The suspicion started with a suspect or dead message from the member `by`. */
  | "reported"
  /** The suspicion started with a push/pull that listed the member as suspect, dead or left. */
  | "listedGone"
  /** The suspicion started because a repair run by this node did not find the member. */
  | "doubted"
  /** The member's host refuses connections. The member `by` has noticed it first. */
  | "refused"
  /** The member runs at another address, and does not answer at this one. */
  | "moved";

export interface StatusReason {
  readonly kind: ReasonKind;
  /** The name of a member. It comes from the network, and has at most 512 bytes. */
  readonly by?: string;
  /** How long a suspicion has lasted without a refutation, in milliseconds. */
  readonly unrefutedMs?: number;
}

/** True if the member's process has definitely exited, so it cannot refute its failure. */
export function isCertainEnd({ kind }: StatusReason): boolean {
  return kind === "refused" || kind === "moved";
}

/** The reason of most members. All their records share this object. */
export const ANNOUNCED: StatusReason = { kind: "announced" };
