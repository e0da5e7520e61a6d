/** Builds a member's history from the agent's report and the events that the dashboard has received. */
import type { MemberReport } from "../report/report.ts";
import { type Activity, type ActivityKind, isChange, isMessage, MERGE_MS, STATUS_KINDS } from "./activity.ts";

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
    if (isMessage(activity) || !(activity.subjects ?? activity.names).includes(member.name)) continue;
    // Skip the last change of the member's status. The code after this loop adds it with its exact time.
    const isLast = activity.kind === lastKind && Math.abs(activity.atMs - statusAtMs) < MERGE_MS;
    const { atMs, kind, payload } = activity;
    if (!isLast) {
      entries.push({
        atMs,
        kind,
        text: TEXTS[kind] ?? (activity.subjects ? payload : payload.replace(/^./, (c) => c.toUpperCase())),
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

/** An agent counts only the failures since its own start, so the counts are raised to those in the timeline. */
export function withToldCounts(
  members: Iterable<MemberReport>,
  activities: readonly Activity[],
): MemberReport[] {
  const told = new Map<string, { failures: number; returns: number; isDown: boolean }>();
  for (const { kind, names } of activities.filter(isChange).reverse()) {
    for (const name of names) {
      const { failures = 0, returns = 0, isDown = false } = told.get(name) ?? {};
      told.set(name, {
        failures: failures + Number(kind === "fail"),
        returns: returns + Number(kind === "join" && isDown),
        isDown: kind === "fail",
      });
    }
  }
  return Array.from(members, (member) => {
    const { failures = 0, returns = 0 } = told.get(member.name) ?? {};
    return failures <= member.failures && returns <= member.returns ? member : {
      ...member,
      failures: Math.max(failures, member.failures),
      returns: Math.max(returns, member.returns),
    };
  });
}
