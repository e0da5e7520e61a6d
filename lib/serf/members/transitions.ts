/**
 * The only place that changes the status of a member. protocol.md D.2 has the reasons.
 *
 * Two clocks order what a node hears about a member. The incarnation decides whether the member is live: memberlist
 * does that (precedence.ts), and reports each change. The Lamport time decides which join or leave message ("intent")
 * is the last one. The status follows from both:
 * ```
 *          last intent: join    last intent: leave
 * live     alive                leaving
 * gone     failed               left
 * ```
 * A member that is gone does not change its column at once, because it may be about to return. After a join message,
 * it stays left until it is live, or another member lists it as failed. After a leave message, it stays failed until
 * that message stands.
 */
import type { StatusReason } from "../../base/status_reason.ts";
import type { SerfEngine } from "../engine.ts";
import { type LamportTime, nextTime } from "../lamport/lamport_clock.ts";
import { MemberStatus } from "./member.ts";
import type { Intent, MemberRecord } from "./member_table.ts";

const { alive, leaving, left, failed } = MemberStatus;

/** The new last intent, or undefined if it stays. Then the new status, by the old {@linkcode MemberStatus}. */
type Row = readonly [Intent | undefined, MemberStatus, MemberStatus, MemberStatus, MemberStatus];

// deno-fmt-ignore
const TRANSITIONS = {
  //             last intent  was alive  was leaving  was left  was failed
  nodeAlive:    ["join",      alive,     alive,       alive,    alive ],
  nodeDead:     [undefined,   failed,    left,        left,     failed],
  // The node has declared itself dead. This stands for its leave message too, which can be lost.
  nodeLeft:     ["leave",     left,      left,        left,     left  ],
  joinIntent:   ["join",      alive,     alive,       left,     failed],
  leaveIntent:  ["leave",     leaving,   leaving,     left,     failed],
  // The member cannot refute its leave message, or has not done so in time (pending_leaves.ts).
  leaveStands:  ["leave",     leaving,   leaving,     left,     left  ],
  // Another member lists it as failed. So that member has seen a join, and then the end.
  listedFailed: ["join",      alive,     alive,       failed,   failed],
} as const satisfies Record<string, Row>;

/** What a node can hear about a member. */
export type News = keyof typeof TRANSITIONS;

/** The time after a failure in which the return of the member counts as "flapping" in the metrics. */
const FLAP_MS = 60_000;

/**
 * Applies news to a member, and emits the event of the change.
 *
 * @param reason is kept if the status changes.
 * @param lTime the Lamport time of news from Serf, which the clock must have witnessed. Memberlist's news has none.
 * @returns false if the news is older than the last intent. Then nothing has changed.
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
    // A node that has seen a return, but no join message, lists the member with the time of the leave.
    if (news !== "listedFailed" || lTime !== member.statusTime) return false;
  }
  const [lastIntent = member.lastIntent] = TRANSITIONS[news];
  // A lost leave message gets the earliest time that it can have, so that push/pulls pass it on.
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

/** Changes between alive and leaving have no event. */
function emit({ clock, memberEvents }: SerfEngine, before: MemberRecord, after: MemberRecord): void {
  const hadFailed = before.status === failed;
  if (after.status === failed) memberEvents.failed(after);
  else if (after.status === left) memberEvents.left(after, hadFailed);
  else if (hadFailed || before.status === left) {
    memberEvents.joined(after, hadFailed && clock.nowMs() - before.goneMs < FLAP_MS);
  }
}
