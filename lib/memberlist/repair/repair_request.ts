/**
 * A repair is an extra ping or push/pull that makes up for missed gossip. This file lists the reasons for requesting
 * one, and the steps to take for each. See "Repair flow" in architecture.md.
 */
import type { PingEnd, PingOptions } from "../ping/pinger.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/** The steps of a repair: an optional ping, then an optional push/pull. A failed ping cancels the push/pull. */
export interface Remedy {
  readonly ping?: PingOptions;
  readonly pushPull?: "plain" | "join";
  /**
   * If true, the push/pull starts after a random delay that grows with cluster size. Use this when many members are
   * likely to need the same missing update at once. The members with the shortest delays fetch the update and gossip
   * it, so the rest can skip their push/pulls.
   */
  readonly isSpread?: boolean;
}

/**
 * The steps to take for each kind of repair, in priority order. The first six are triggered by this member's own
 * timers. The other five have lower priority, because any host can trigger them with forged messages.
 */
// deno-fmt-ignore
const TABLE = {
  /** This member missed gossip during a partition. It asks a random live member for the current state. */
  cutOff:      {                               pushPull: "plain" },
  /** This member missed gossip that was sent to its old address. */
  moved:       {                               pushPull: "plain" },
  /** A failed member may be reachable again because a partition has healed. */
  failed:      { ping: { effort: "datagram" }, pushPull: "join" },
  /** An occasional attempt to reconnect to a failed member. Uses TCP, because UDP may be blocked. */
  reconnect:   { ping: { effort: "stream" },   pushPull: "join" },
  /** A peer is stuck in the `leaving` status. This member missed the message saying whether it really left. */
  leaving:     { ping: { effort: "stream" },   pushPull: "plain" },
  /**
   * A peer is reachable only over TCP. Gossip uses UDP, so the peer has missed this member's latest `alive` message.
   */
  unannounced: {                               pushPull: "plain" },
  /** A suspected node answers pings, but the `alive` message that would clear the suspicion has not arrived. */
  unrefuted:   {                               pushPull: "plain", isSpread: true },
  /**
   * A suspected node did not answer over UDP. UDP may be blocked, so use a push/pull to tell the node about the
   * suspicion.
   */
  unanswered:  { ping: { effort: "stream" },   pushPull: "plain", isSpread: true },
  /**
   * A peer suspects a node that this member lists as `left`. Either the peer missed the departure, or the node
   * rejoined.
   */
  missedLeave: { ping: { effort: "brief" } },
  /**
   * An unknown node pinged this member, so this member pings back. It leaves its own name out of the ping, so that the
   * two nodes don't keep pinging each other back forever.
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
   * Returns the deadline for the push/pull. A repair spends at most half of the remaining time waiting for other
   * push/pulls. For example, if the deadline is 10 s away, the repair waits at most 5 s.
   */
  readonly deadlineMs?: () => number;
  readonly onPinged?: PingEnd;
  /**
   * An optional function to run instead of the default push/pull. If the function starts a push/pull, it must call
   * `done` exactly once.
   * @returns true if a push/pull was started, or false to fall back to the default.
   */
  readonly pushPull?: (done: () => void) => boolean;
}
