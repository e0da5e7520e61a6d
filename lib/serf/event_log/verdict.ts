/**
 * The one rule for what a member is owed. Each user event of another member passes {@linkcode judge}, whichever way it
 * arrives, and so does each head of a log.
 */
import { isAfter, type LamportTime } from "../lamport/lamport_clock.ts";

/** A moment in the life of the cluster: a time of this node's monotonic clock, and the last Lamport time used by then. */
export interface Moment {
  readonly atMs: number;
  readonly lTime: LamportTime;
}

/** The beginning of a membership. Until there is one, it is the start of this process. floor.ts sets it. */
export interface FloorState extends Moment {
  /** False until the first push/pull of the membership. */
  readonly isSet: boolean;
  /**
   * The monotonic clock does not count the time in which the node was down, so after a restart `atMs` is too late by
   * that time. This is the floor by the wall clock. It decides whether an event is reported, but never makes one owed.
   */
  readonly earliestMs: number;
  /**
   * The floor for events without a number. After `-replay` and after a merge it is lower than `lTime`: the events between
   * the two are skipped in their logs, and are delivered as copies from the ring.
   */
  readonly ringTime: LamportTime | undefined;
  /** True after a join that asks for the earlier events. */
  readonly replays: boolean;
  /** Earlier runs of this node may have delivered events up to this Lamport time. */
  readonly earlierTime: LamportTime;
}

/** An event with a number. It was sent at `atMs`, or up to `slackMs` earlier. */
export interface Numbered extends Moment {
  readonly way: "log";
  /** Infinity if its age is unknown, as in gossip. */
  readonly slackMs: number;
  /** `follows`: this node has accepted an earlier event of the log. `beforeMerge`: it is at most the merge point of the log. */
  readonly place: "done" | "follows" | "beforeMerge" | "first";
}

/** An event from an older member, or a copy in the ring of a push/pull. */
export interface Unnumbered {
  readonly way: "gossip" | "ring";
  readonly lTime: LamportTime;
  /** True if the ring of this node has it. */
  readonly isInRing: boolean;
  /** True if it is a copy of a numbered event that this node can still fetch. */
  readonly isInLog: boolean;
  /** True if the copy names that event. Those of version 1.2.0 do not. */
  readonly hasId: boolean;
}

/** The reasons, and what follows from each. An event that waits is fetched, or comes with the next push/pull. */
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

/** Neither clock decides alone: ages arrive late, and a member that is cut off or new uses low Lamport times. */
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
  // The event was sent at about the time of the join. It runs only if no earlier run of this node can have had it.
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
