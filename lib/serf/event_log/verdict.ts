/**
 * The single place that decides which user events this node should deliver. Every event that this node receives or
 * hears about from another member goes through {@linkcode judge}.
 */
import { isAfter, type LamportTime } from "../lamport/lamport_clock.ts";

/** A point in time, measured on both the local monotonic clock and the Lamport clock. */
export interface Moment {
  readonly atMs: number;
  readonly lTime: LamportTime;
}

/**
 * The floor is the point in time from which this node should receive events. It is normally the time of the join, or
 * the startup time if the node has not joined yet. Set by floor.ts.
 */
export interface FloorState extends Moment {
  /** False until this node becomes a member by completing its first push/pull. */
  readonly isSet: boolean;
  /**
   * A lower bound on when this node joined, based on the wall clock. Unlike `atMs`, this estimate accounts for downtime
   * during restarts. Used only to decide whether to report a skipped event as missed.
   */
  readonly earliestMs: number;
  /**
   * The cutoff for events that come from a push/pull or a standard member. Events up to this Lamport time are skipped.
   *
   * After a `-replay` join or a cluster merge, the cutoff is earlier than `lTime`. This node then accepts past events
   * from push/pulls, although it does not request those events.
   */
  readonly ringTime: LamportTime | undefined;
  /** True if this node asked to replay earlier events when it joined. */
  readonly replays: boolean;
  /** The highest Lamport time of any event that this node may have delivered before it restarted. */
  readonly earlierTime: LamportTime;
}

/** An event with a sequence number. It was sent at `atMs`, or up to `slackMs` earlier. */
export interface Numbered extends Moment {
  readonly way: "log";
  /**
   * The uncertainty in the send time, or Infinity if that time is unknown. For example, gossip carries no send time.
   */
  readonly slackMs: number;
  /**
   * Where the event falls in its log:
   * - `done`: it was already received or skipped
   * - `follows`: this node has accepted an earlier event from the log
   * - `beforeMerge`: it predates a cluster merge
   * - `first`: it would be the earliest event accepted from the log
   */
  readonly place: "done" | "follows" | "beforeMerge" | "first";
}

/** An event that is not stored in a log, because it was gossiped by a standard member or included in a push/pull. */
export interface Unnumbered {
  readonly way: "gossip" | "ring";
  readonly lTime: LamportTime;
  /** True if the event is already in this node's ring buffer. */
  readonly isInRing: boolean;
  /** True if this node can still fetch the same event from its sender's log. */
  readonly isInLog: boolean;
  /** True if the event includes its log ID and sequence number. */
  readonly hasId: boolean;
}

/** The action for each result of `judge`. `wait` means that a later fetch or push/pull will supply the event. */
export const VERDICTS = {
  seen: "skip",
  continuesLog: "deliver",
  beforeMerge: "skip",
  noMembership: "wait",
  afterFloor: "deliver",
  beforeFloor: "skip",
  inFlightAtJoin: "deliver",
  ageUnknown: "wait",
  mayBeBeforeFloor: "skipAndReport",
  replayed: "deliver",
  comesFromLog: "wait",
} as const;

export type Reason = keyof typeof VERDICTS;

export function judge(event: Numbered | Unnumbered, floor: FloorState): Reason {
  return event.way === "log" ? judgeNumbered(event, floor) : judgeUnnumbered(event, floor);
}

/**
 * True if `sent` is no later than `moment` on both clocks. Neither clock is reliable alone: network delay makes events
 * look newer than they are, and new or partitioned members use low Lamport times.
 */
export function isBefore(sent: Moment, moment: Moment): boolean {
  return sent.atMs <= moment.atMs && !isAfter(sent.lTime, moment.lTime);
}

function judgeNumbered(event: Numbered, floor: FloorState): Reason {
  const { lTime, atMs, slackMs, place } = event;
  const isDated = slackMs < Infinity;
  if (place === "done") return "seen";
  if (place === "follows") return "continuesLog";
  if (place === "beforeMerge") return "beforeMerge";
  if (!floor.isSet && atMs <= floor.atMs) return "noMembership";
  if (isBefore(event, floor)) return atMs <= floor.earliestMs ? "beforeFloor" : "mayBeBeforeFloor";
  if (isAfter(lTime, floor.lTime) || atMs - slackMs > floor.atMs) return "afterFloor";
  // The event was sent at about the time this node joined. Do not deliver the event if this node may already have
  // delivered it before a restart.
  return isDated && isAfter(lTime, floor.earlierTime) ? "inFlightAtJoin" : "ageUnknown";
}

function judgeUnnumbered({ way, lTime, isInRing, isInLog, hasId }: Unnumbered, floor: FloorState): Reason {
  if (isInRing) return "seen";
  if (floor.ringTime !== undefined && !isAfter(lTime, floor.ringTime)) return "beforeFloor";
  if (way === "ring" && !floor.isSet) return "noMembership";
  if (isAfter(lTime, floor.lTime)) return isInLog ? "comesFromLog" : "afterFloor";
  // The event's Lamport time is low, but that does not prove that the event is old: a new host's clock starts low.
  // Prefer to wait for the copy in the sender's log, which includes the send time. Deliver the event now only if that
  // copy cannot be fetched or this node asked for a replay.
  return isInLog && hasId && !floor.replays ? "comesFromLog" : "replayed";
}
