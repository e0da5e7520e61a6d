/** Summarizes each member's problems in a few words, for display in member lists. */
import type { MemberReport } from "./report.ts";
import { durationText, hostOf, listNames } from "../base/human_text.ts";

/** The maximum age of a problem that is shown. */
const RECENT_MS = 600_000;
/** The sort order of members by their status. Members that need attention come first. */
export const STATUS_RANK: Readonly<Record<MemberReport["status"], number>> = {
  failed: 0,
  leaving: 1,
  none: 2,
  alive: 3,
  left: 4,
};

/**
 * Describes the current problems of a member.
 * @param nowMs the time of the report.
 * @returns one short text for each problem; an empty list for a healthy member.
 */
export function troubleOf(member: MemberReport, nowMs: number): string[] {
  if (member.status === "left") return [];
  const isRecent = (atMs: number) => nowMs - atMs <= RECENT_MS;
  const notes: string[] = [];
  // TCP errors that happened before the member became alive are not shown.
  const hasFailedSince = member.status !== "alive" || member.tcpFailedAtMs >= member.statusAtMs;
  if (isRecent(member.tcpFailedAtMs) && hasFailedSince) {
    notes.push(`TCP failed ${durationText(nowMs - member.tcpFailedAtMs)} ago: ${member.tcpError}`);
  }
  if (member.seenFrom !== "" && hostOf(member.seenFrom) !== hostOf(member.address)) {
    notes.push(`sends from ${member.seenFrom}`);
  }
  if (member.returns > 0 && isRecent(member.statusAtMs)) {
    notes.push(member.failures === 1 ? "failed once" : `failed ${member.failures} times`);
  }
  const accusers = member.accusers.filter(({ atMs }) => isRecent(atMs));
  if (accusers.length > 0) {
    const names = [...new Set(accusers.map(({ name }) => name))];
    notes.push(`suspected ${durationText(nowMs - accusers[0]!.atMs)} ago by ${listNames(names)}`);
  }
  return notes;
}

/** Sorts members by status, then by whether they have problems, then by name. */
export function sortByTrouble(members: readonly MemberReport[], nowMs: number): MemberReport[] {
  const rank = (member: MemberReport) => {
    return STATUS_RANK[member.status] - (troubleOf(member, nowMs).length > 0 ? 0.5 : 0);
  };
  return members.map((member) => ({ member, rank: rank(member) }))
    .sort((a, b) => a.rank - b.rank || (a.member.name < b.member.name ? -1 : 1))
    .map(({ member }) => member);
}
