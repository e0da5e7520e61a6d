/**
 * The single place that decides which user events this node should deliver. Every log head and every event from another
 * member goes through {@linkcode judge}, no matter how it arrived.
 */
import { isAfter, type LamportTime } from "../lamport/lamport_clock.ts";

/** A point in time, given as both a local monotonic time and the latest Lamport time at that point. */
export interface Moment {
  readonly atMs: number;
  readonly lTime: LamportTime;
}

/** The floor: when this node became a member, or the process start time if it has not joined yet. Set by floor.ts. */
export interface FloorState extends Moment {
  /** False until this node becomes a member by completing its first push/pull. */
  readonly isSet: boolean;
  /**
   * The floor according to the wall clock. After a restart, `atMs` is too late because the monotonic clock does not
   * count downtime. This value only decides whether a skipped event is reported; it never causes a delivery.
   */
  readonly earliestMs: number;
  /**
   * The floor for unnumbered events. It is lower than `lTime` after `-replay` or a cluster merge. Events between the
   * two floors are skipped in the logs, and delivered as copies from a ring buffer instead.
   */
  readonly ringTime: LamportTime | undefined;
  /** True if this node asked to replay earlier events when it joined. */
  readonly replays: boolean;
  /** Earlier runs of this node may have delivered events up to this Lamport time. */
  readonly earlierTime: LamportTime;
}

/** A numbered event. It was sent at `atMs`, or up to `slackMs` earlier. */
export interface Numbered extends Moment {
  readonly way: "log";
  /** Infinity if the event's age is unknown, as it is for gossiped events. */
  readonly slackMs: number;
  /**
   * Where the event falls in its log. `follows` means that this node has accepted an earlier event from the log.
   * `beforeMerge` means that the event is at or before the log's merge point.
   */
  readonly place: "done" | "follows" | "beforeMerge" | "first";
}

/** An event from an older agent, or a copy from the ring buffer sent in a push/pull. */
export interface Unnumbered {
  readonly way: "gossip" | "ring";
  readonly lTime: LamportTime;
  /** True if the event is already in this node's ring buffer. */
  readonly isInRing: boolean;
  /** True if this is a copy of a numbered event that this node can still fetch. */
  readonly isInLog: boolean;
  /** True if the copy carries the numbered event's ID. Copies from version 1.2.0 do not. */
  readonly hasId: boolean;
}

/** Maps each reason to an action. `wait` means that the event will come later, in a fetch or the next push/pull. */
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
  // The event was sent around the time of the join. Deliver it only if no previous run could have delivered it.
  return isDated && isAfter(lTime, floor.earlierTime) ? "inFlightAtJoin" : "ageUnknown";
}

function judgeUnnumbered({ way, lTime, isInRing, isInLog, hasId }: Unnumbered, floor: FloorState): Reason {
  if (isInRing) return "seen";
  if (floor.ringTime !== undefined && !isAfter(lTime, floor.ringTime)) return "beforeFloor";
  if (way === "ring" && !floor.isSet) return "noMembership";
  if (isAfter(lTime, floor.lTime)) return isInLog ? "comesFromLog" : "afterFloor";
  // A low Lamport time can also be that of a new host, so the log must have skipped the event.
  return isInLog && hasId && !floor.replays ? "comesFromLog" : "replayed";
}
