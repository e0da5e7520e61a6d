/**
 * The state machine for member status. All status changes go through this file. See protocol.md D.2 for the rationale.
 *
 * Updates about a member are ordered by two clocks. Memberlist uses the incarnation to decide whether the member is
 * live (precedence.ts), and reports each change. Serf uses the Lamport time to decide which join or leave message
 * ("intent") is the latest. Together they determine the status:
 * ```
 *          last intent: join    last intent: leave
 * live     alive                leaving
 * gone     failed               left
 * ```
 * A member that is gone does not switch between `failed` and `left` immediately, because it may be about to come back.
 * After a join message, it stays `left` until it is live or another member lists it as failed. After a leave message,
 * it stays `failed` until the leave is final (`leaveStands`).
 */
import type { StatusReason } from "../../base/status_reason.ts";
import type { SerfEngine } from "../engine.ts";
import { type LamportTime, nextTime } from "../lamport/lamport_clock.ts";
import { MemberStatus } from "./member.ts";
import type { Intent, MemberRecord } from "./member_table.ts";

const { alive, leaving, left, failed } = MemberStatus;

/**
 * A row of the transition table: the new `lastIntent` (undefined if unchanged), followed by the new status for each
 * previous {@linkcode MemberStatus}.
 */
type Row = readonly [Intent | undefined, MemberStatus, MemberStatus, MemberStatus, MemberStatus];

// deno-fmt-ignore
const TRANSITIONS = {
  //             last intent  was alive  was leaving  was left  was failed
  nodeAlive:    ["join",      alive,     alive,       alive,    alive ],
  nodeDead:     [undefined,   failed,    left,        left,     failed],
  // The node sent a `dead` message about itself. That means it left, even if Serf's leave message was lost.
  nodeLeft:     ["leave",     left,      left,        left,     left  ],
  joinIntent:   ["join",      alive,     alive,       left,     failed],
  leaveIntent:  ["leave",     leaving,   leaving,     left,     failed],
  // The leave is final: the member cannot refute it, or did not do so in time (pending_leaves.ts).
  leaveStands:  ["leave",     leaving,   leaving,     left,     left  ],
  // A peer lists the member as failed, which means that the peer saw it join and then die.
  listedFailed: ["join",      alive,     alive,       failed,   failed],
} as const satisfies Record<string, Row>;

/** The kinds of update that a node can receive about a member. */
export type News = keyof typeof TRANSITIONS;

/** A member that comes back within this time after failing is counted as "flapping" in the metrics. */
const FLAP_MS = 60_000;

/**
 * Applies an update to a member and emits the resulting event, if any.
 * @param reason recorded if the status changes.
 * @param lTime the update's Lamport time, which the clock must have witnessed. Omitted for updates from memberlist.
 * @returns false if the update was ignored because it is no newer than the member's last join or leave.
 */
export function applyNews(
  engine: SerfEngine,
  member: MemberRecord,
  news: News,
  reason: StatusReason,
  lTime?: LamportTime,
): boolean {
  const { memberClock, table } = engine;
  if (lTime !== undefined && !memberClock.isLater(lTime, member.statusTime)) {
    // Ignore stale updates, with one exception. A member may leave, rejoin and then fail. A peer that missed the join
    // message reports that failure with the Lamport time of the leave, so an equal time is accepted.
    if (news !== "listedFailed" || lTime !== member.statusTime) return false;
  }
  const [lastIntent = member.lastIntent] = TRANSITIONS[news];
  // If memberlist reports a leave but Serf's leave message was lost, the Lamport time of the leave is unknown.
  // Push/pulls need a time to propagate the leave, so assume the earliest possible one.
  const isAssumed = lastIntent === "leave" && member.lastIntent === "join";
  const statusTime = lTime ?? (isAssumed ? nextTime(member.statusTime) : member.statusTime);
  if (isAssumed) memberClock.witness(statusTime);
  if (lastIntent !== member.lastIntent || statusTime !== member.statusTime) {
    table.note(member, { lastIntent, statusTime });
  }
  const status = TRANSITIONS[news][member.status] as MemberStatus;
  if (status !== member.status) emit(engine, member, table.setStatus(member, status, reason));
  return true;
}

/** Emits the event for a status change. Transitions between alive and leaving emit nothing. */
function emit({ clock, memberEvents }: SerfEngine, before: MemberRecord, after: MemberRecord): void {
  const hadFailed = before.status === failed;
  if (after.status === failed) memberEvents.failed(after);
  else if (after.status === left) memberEvents.left(after, hadFailed);
  else if (hadFailed || before.status === left) {
    memberEvents.joined(after, hadFailed && clock.nowMs() - before.goneMs < FLAP_MS);
  }
}
