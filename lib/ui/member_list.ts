/** Keeps the dashboard's member list up to date using agent reports and events. */
import { repair } from "../base/schema.ts";
import { knownMembers } from "../report/failed_elsewhere.ts";
import { type AgentReport, MEMBER, type MemberReport } from "../report/report.ts";
import type { SourceEvent } from "../http/cluster_source.ts";

export function membersOf(report: AgentReport): Map<string, MemberReport> {
  return new Map(knownMembers(report).map((member) => [member.name, member]));
}

/** Applies an event to the member list. The next report fills in the details that the event lacks. */
export function applyChange(
  members: Map<string, MemberReport>,
  { atMs, event, members: changed }: Extract<SourceEvent, { members: unknown }>,
): void {
  for (const { name, address, tags } of changed) {
    const known: MemberReport = { ...(members.get(name) ?? repair(MEMBER, {})), name, address, tags };
    // The reason belongs to the previous status.
    const { reason: _reason, ...member } = known;
    if (event === "member-reap") members.delete(name);
    else if (event === "member-update") members.set(name, known);
    else if (event === "member-join") {
      members.set(name, {
        ...member,
        status: "alive",
        statusAtMs: atMs,
        returns: member.returns + returned(member),
      });
    } else if (event === "member-failed") {
      members.set(name, { ...member, status: "failed", statusAtMs: atMs, failures: member.failures + 1 });
    } else members.set(name, { ...member, status: "left", statusAtMs: atMs });
  }
}

export function keysOf(tags: MemberReport["tags"] = {}): string {
  return JSON.stringify(Object.keys(tags).sort());
}

function returned({ status }: MemberReport): number {
  return status === "failed" ? 1 : 0;
}
