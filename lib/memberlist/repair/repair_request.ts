/** Defines the reasons for requesting a repair and the remedy for each. See "Repair flow" in architecture.md. */
import type { PingEnd, PingOptions } from "../ping/pinger.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/** The steps of a repair, both optional. If there is a ping, the push/pull runs only if the ping succeeds. */
export interface Remedy {
  readonly ping?: PingOptions;
  readonly pushPull?: "plain" | "join";
  /**
   * True if gossip is likely to resolve the problem soon. The push/pull is then delayed by a random amount that scales
   * with cluster size, so that a few members do the work and the rest learn the result through gossip.
   */
  readonly isSpread?: boolean;
}

/**
 * The remedy for each reason, in priority order. The first six reasons are paced by this member's own timers. Any host
 * can trigger the last five with forged messages, so they only get whatever budget is left over.
 */
// deno-fmt-ignore
const TABLE = {
  /** This member missed gossip during a partition. The request targets a random live member. */
  cutOff:      {                               pushPull: "plain" },
  /** This member missed gossip that was sent to its old address. */
  moved:       {                               pushPull: "plain" },
  /** A failed member may be reachable again because a partition has healed. */
  failed:      { ping: { effort: "datagram" }, pushPull: "join" },
  /** Like `failed`, but less frequent, and uses TCP in case UDP is blocked. */
  reconnect:   { ping: { effort: "stream" },   pushPull: "join" },
  /** A peer is stuck in the `leaving` status, because this member missed either its refutation or its departure. */
  leaving:     { ping: { effort: "stream" },   pushPull: "plain" },
  /** A peer answers probes only over TCP, so it cannot have received this member's latest incarnation by gossip. */
  unannounced: {                               pushPull: "plain" },
  /** A suspect answers pings, but its refutation has not arrived. */
  unrefuted:   {                               pushPull: "plain", isSpread: true },
  /** A suspect did not answer over UDP. If UDP is blocked, it can only learn of the suspicion through a push/pull. */
  unanswered:  { ping: { effort: "stream" },   pushPull: "plain", isSpread: true },
  /** A peer suspects a node that left. Either the peer missed the leave, or this member missed the node rejoining. */
  missedLeave: { ping: { effort: "brief" } },
  /**
   * An unknown node pinged this member. The ping back is anonymous, so that it cannot trigger the same repair on that
   * node.
   */
  stranger:    { ping: { effort: "datagram", isAnonymous: true }, pushPull: "plain", isSpread: true },
  /** After two clusters merge, the other cluster's recent events are only available through a push/pull. */
  merged:      {                               pushPull: "plain" },
} as const satisfies Record<string, Remedy>;

export type Reason = keyof typeof TABLE;
export const REMEDIES: Readonly<Record<Reason, Remedy>> = TABLE;
export const REASONS = Object.keys(TABLE) as readonly Reason[];

/** A repair request for a node at a specific address. Its callbacks must not submit new requests. */
export interface RepairRequest {
  readonly reason: Reason;
  readonly about: PingTarget;
  /** Returns false if the repair is no longer needed. Called before each step and before {@linkcode onPinged}. */
  readonly persists?: () => boolean;
  /** The deadline for the push/pull. Halfway to the deadline, it starts even if the exchange slot is occupied. */
  readonly deadlineMs?: () => number;
  readonly onPinged?: PingEnd;
  /**
   * Lets the requester run the push/pull itself, in which case it must call `done` exactly once.
   * @returns false to let the scheduler run the push/pull.
   */
  readonly pushPull?: (done: () => void) => boolean;
}
