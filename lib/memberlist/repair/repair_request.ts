/** What a member can request, and how it finds out. See "The way of a repair" in architecture.md. */
import type { PingEnd, PingOptions } from "../ping/pinger.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/** The steps of a repair. Each is left out if it is undefined. The push/pull follows only if the ping was answered. */
export interface Remedy {
  readonly ping?: PingOptions;
  readonly pushPull?: "plain" | "join";
  /**
   * True if gossip is likely to settle the request soon. The push/pull then waits for a random time that grows with the
   * cluster, so that a few members do the work, and the others hear the result.
   */
  readonly isSpread?: boolean;
}

/**
 * The remedy for each reason, the most urgent one first. Timers of this member pace the first six reasons. Any host
 * can cause the last five with forged messages, so these get what the others leave of the budget.
 */
// deno-fmt-ignore
const TABLE = {
  /** This member was cut off, and has missed gossip. The request names a random live member. */
  cutOff:      {                               pushPull: "plain" },
  /** The same, because gossip went to an old address of this member. */
  moved:       {                               pushPull: "plain" },
  /** A failed member may be behind a partition that has ended. */
  failed:      { ping: { effort: "datagram" }, pushPull: "join" },
  /** The same, but rarely and over TCP, in case UDP is blocked. */
  reconnect:   { ping: { effort: "stream" },   pushPull: "join" },
  /** A member stays in the status leaving. This member has missed its refutation, or its end. */
  leaving:     { ping: { effort: "stream" },   pushPull: "plain" },
  /** A member answers probes only over TCP, so gossip has not brought it the latest incarnation of this member. */
  unannounced: {                               pushPull: "plain" },
  /** A suspect answers pings, but its refutation does not arrive. */
  unrefuted:   {                               pushPull: "plain", isSpread: true },
  /** A suspect has not answered over UDP. If only TCP passes, a push/pull is its only way to learn of the suspicion. */
  unanswered:  { ping: { effort: "stream" },   pushPull: "plain", isSpread: true },
  /** Another member suspects a node that has left. It has missed the leave, or this member has missed a return. */
  missedLeave: { ping: { effort: "brief" } },
  /** A node lists this member, which has not heard of it. A ping with a name would make this member a stranger there. */
  stranger:    { ping: { effort: "datagram", isAnonymous: true }, pushPull: "plain", isSpread: true },
  /** After a merge, the last events of the other cluster come only as copies in a push/pull. */
  merged:      {                               pushPull: "plain" },
} as const satisfies Record<string, Remedy>;

export type Reason = keyof typeof TABLE;
export const REMEDIES: Readonly<Record<Reason, Remedy>> = TABLE;
export const REASONS = Object.keys(TABLE) as readonly Reason[];

/** A request about a node at an address. Its callbacks must not report further requests. */
export interface RepairRequest {
  readonly reason: Reason;
  readonly about: PingTarget;
  /** Asked before each step, and before {@linkcode onPinged}. False if the request was settled in another way. */
  readonly persists?: () => boolean;
  /** When the push/pull would be too late. Halfway to that time, it starts even if the slot is occupied. */
  readonly deadlineMs?: () => number;
  readonly onPinged?: PingEnd;
  /**
   * Can run the push/pull in place of the scheduler, and must then call `done` once.
   * @returns false to leave it to the scheduler.
   */
  readonly pushPull?: (done: () => void) => boolean;
}
