/**
 * The state machine for member status. All status changes go through this file. See protocol.md D.2 for the rationale.
 *
 * A member's status depends on two things:
 * - Whether the member is live. Memberlist decides this using incarnation numbers (precedence.ts).
 * - Whether the member's last "intent" message was a join or a leave. Serf decides this using Lamport times.
 * ```
 *          last intent: join    last intent: leave
 * live     alive                leaving
 * gone     failed               left
 * ```
 * Changes between `failed` and `left` are delayed, because the member may be about to come back:
 * - After a join message, a `left` member keeps that status until it is live or a peer lists it as failed.
 * - After a leave message, a `failed` member keeps that status until the leave is final (`leaveStands`).
 */
import type { StatusReason } from "../../base/status_reason.ts";
import type { SerfEngine } from "../engine.ts";
import { type LamportTime, nextTime } from "../lamport/lamport_clock.ts";
import { MemberStatus } from "./member.ts";
import type { Intent, MemberRecord } from "./member_table.ts";

const { alive, leaving, left, failed } = MemberStatus;

/**
 * A row of the transition table. The first element is the new `lastIntent`, or undefined for no change. The other
 * elements give the new status, indexed by the old {@linkcode MemberStatus}, which starts at 1 for `alive`.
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
  // A peer lists the member as failed. This implies that the last intent the peer saw was a join.
  listedFailed: ["join",      alive,     alive,       failed,   failed],
} as const satisfies Record<string, Row>;

/** The kinds of update that a node can receive about a member. */
export type News = keyof typeof TRANSITIONS;

/** A member that comes back within this time after failing is counted as "flapping" in the metrics. */
const FLAP_MS = 60_000;

/**
 * Applies an update to a member and emits the resulting event, if any.
 * @param reason recorded if the status changes.
 * @param lTime the update's Lamport time. Pass it to the clock's `witness()` first. Omit for memberlist updates.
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
    // Ignore stale updates, but accept a reported failure whose Lamport time equals the stored time. For example, a
    // member leaves at time 5, then rejoins and crashes. A peer that missed the join message still has time 5 for that
    // member, so it reports the failure with time 5.
    if (news !== "listedFailed" || lTime !== member.statusTime) return false;
  }
  const [lastIntent = member.lastIntent] = TRANSITIONS[news];
  // If Serf's leave message was lost, only memberlist reports the leave, and there is no Lamport time. Push/pulls need
  // a Lamport time to spread the leave, so use the time of the last join plus 1.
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
