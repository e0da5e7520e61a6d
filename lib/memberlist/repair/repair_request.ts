/**
 * A repair is an extra ping or push/pull that makes up for missed gossip. This file lists the reasons for requesting
 * one, and the steps to take for each. See "Repair flow" in architecture.md.
 */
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
 * The steps to take for each kind of repair, in priority order. The first six are triggered by this member's own
 * timers. The other five have lower priority, because any host can trigger them with forged messages.
 */
// deno-fmt-ignore
const TABLE = {
  /** This member missed gossip during a partition, and catches up from a random live member. */
  cutOff:      {                               pushPull: "plain" },
  /** This member missed gossip that was sent to its old address. */
  moved:       {                               pushPull: "plain" },
  /** A failed member may be reachable again because a partition has healed. */
  failed:      { ping: { effort: "datagram" }, pushPull: "join" },
  /** Like `failed`, but less frequent, and uses TCP in case UDP is blocked. */
  reconnect:   { ping: { effort: "stream" },   pushPull: "join" },
  /** A peer is stuck in the `leaving` status. This member missed the message saying whether it really left. */
  leaving:     { ping: { effort: "stream" },   pushPull: "plain" },
  /**
   * A peer is reachable only over TCP. Gossip uses UDP, so the peer has missed this member's latest `alive` message.
   */
  unannounced: {                               pushPull: "plain" },
  /** A suspected node answers pings, but the `alive` message that would clear the suspicion has not arrived. */
  unrefuted:   {                               pushPull: "plain", isSpread: true },
  /** A suspected node did not answer over UDP. If UDP is blocked, only a push/pull can tell it that it is suspected. */
  unanswered:  { ping: { effort: "stream" },   pushPull: "plain", isSpread: true },
  /**
   * A peer suspects a node that is listed here as `left`. Either the peer missed the departure, or the node rejoined.
   */
  missedLeave: { ping: { effort: "brief" } },
  /**
   * An unknown node pinged this member. This member pings it in return, but without giving its own name, so that the
   * two nodes do not keep triggering this repair on each other.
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
  /**
   * Returns the deadline for the push/pull. A push/pull normally waits for others to finish, but it stops waiting once
   * half the time until the deadline has passed.
   */
  readonly deadlineMs?: () => number;
  readonly onPinged?: PingEnd;
  /**
   * Lets the requester run the push/pull itself, in which case it must call `done` exactly once.
   * @returns false to let the scheduler run the push/pull.
   */
  readonly pushPull?: (done: () => void) => boolean;
}
