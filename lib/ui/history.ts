/** Builds a member's history from the agent's report and the events that the dashboard has received. */
import type { MemberReport } from "../report/report.ts";
import { type Activity, type ActivityKind, isMessage, MERGE_MS, STATUS_KINDS } from "./activity.ts";

export interface HistoryEntry {
  readonly atMs: number;
  readonly kind: ActivityKind;
  readonly text: string;
}

const TEXTS: Readonly<Partial<Record<ActivityKind, string>>> = {
  join: "Joined",
  fail: "Failed",
  leave: "Left",
  reap: "Removed from the list",
};

/** Lists what happened to a member, the newest first. */
export function historyOf(member: MemberReport, activities: readonly Activity[]): HistoryEntry[] {
  const { statusAtMs, udpFailedAtMs, tcpFailedAtMs, tcpError } = member;
  const lastKind = STATUS_KINDS[member.status];
  const entries: HistoryEntry[] = member.accusers.map(({ name, atMs }) => {
    return { atMs, kind: "warning", text: `Suspected by ${name}` };
  });
  for (const activity of activities) {
    if (isMessage(activity) || !activity.names.includes(member.name)) continue;
    // Skip the last change of the member's status. The code after this loop adds it with its exact time.
    const isLast = activity.kind === lastKind && Math.abs(activity.atMs - statusAtMs) < MERGE_MS;
    const { atMs, kind, payload } = activity;
    if (!isLast) {
      entries.push({
        atMs,
        kind,
        text: TEXTS[kind] ?? payload.replace(/^./, (c) => c.toUpperCase()),
      });
    }
  }
  if (lastKind !== undefined && statusAtMs > 0) {
    entries.push({ atMs: statusAtMs, kind: lastKind, text: TEXTS[lastKind]! });
  }
  if (udpFailedAtMs > 0) {
    entries.push({ atMs: udpFailedAtMs, kind: "warning", text: "Did not answer over UDP" });
  }
  if (tcpFailedAtMs > 0) {
    const reason = tcpError === "" ? "" : `: ${tcpError}`;
    entries.push({ atMs: tcpFailedAtMs, kind: "warning", text: `Did not answer over TCP${reason}` });
  }
  return entries.sort((a, b) => b.atMs - a.atMs);
}
