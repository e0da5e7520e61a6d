/**
 * An agent that has just started, or was just paused, learns of members and events that are old news. The page must not
 * show them as new.
 */
import { LEARNING_MS, LONG_PAUSE_MS, SPREAD_MS } from "../history/reports.ts";
import type { AgentReport, MemberReport, Standstill } from "../report/report.ts";
import { type Activity, isChange, MERGE_MS, STATUS_KINDS } from "./activity.ts";
import { shortDuration } from "./format.ts";

type Agent = Pick<AgentReport, "startedAtMs" | "joined" | "standstills">;

/** An agent that joins a cluster has the member list within this time. */
const JOIN_MS = 5_000;

/** True if the agent had just started or joined at this time. Always false for HashiCorp's agents. */
export function isCatchingUp({ startedAtMs, joined }: Agent, atMs: number): boolean {
  return startedAtMs > 0 &&
    (atMs - startedAtMs <= LEARNING_MS || joined !== undefined && Math.abs(atMs - joined.atMs) <= JOIN_MS);
}

/** True if the member may have been alive long before `statusAtMs`. */
export function wasFoundAlive(agent: Agent, { status, statusAtMs, returns }: MemberReport): boolean {
  return status === "alive" && returns === 0 && isCatchingUp(agent, statusAtMs);
}

/** The long pause whose news the agent was still catching up on at this time, if any. */
export function pauseBefore({ standstills }: Agent, atMs: number): Standstill | undefined {
  return standstills.find((pause) =>
    pause.lengthMs >= LONG_PAUSE_MS && atMs > pause.atMs - pause.lengthMs && atMs <= pause.atMs + SPREAD_MS
  );
}

/** Says why the agent may not have heard of a failure yet. @returns "" if its report is up to date. */
export function doubtOf(agent: AgentReport): string {
  const { name, writtenAtMs, startedAtMs, aliveCount, joinFault, rejoinFault } = agent;
  const pause = pauseBefore(agent, writtenAtMs);
  if (pause) return `${name} was paused for ${shortDuration(pause.lengthMs)}, and is catching up`;
  const isJoining = aliveCount === 1 && (joinFault ?? rejoinFault) !== undefined;
  return isJoining && writtenAtMs - startedAtMs <= SPREAD_MS ? `${name} is still joining the cluster` : "";
}

/**
 * Corrects the status times that only say when the agent caught up. The timeline has the true time if another member
 * saw the change. Otherwise the time becomes 0, which means unknown.
 * @param activities the newest first.
 */
export function withTrueTimes(
  agent: AgentReport,
  members: readonly MemberReport[],
  activities: readonly Activity[],
): MemberReport[] {
  const changes = new Map(
    activities.filter(isChange).reverse().flatMap((change) => change.names.map((name) => [name, change])),
  );
  return members.map((member) => {
    const { name, status, statusAtMs } = member;
    const pause = pauseBefore(agent, statusAtMs);
    const wasFound = wasFoundAlive(agent, member) || status === "left" && isCatchingUp(agent, statusAtMs);
    if (name === agent.name || !pause && !wasFound) return member;
    const change = changes.get(name);
    // An earlier change proves nothing, because the whole cluster may have been down since.
    const earliestMs = (pause ? pause.atMs - pause.lengthMs : statusAtMs) - MERGE_MS;
    const isTold = change !== undefined && change.kind === STATUS_KINDS[status] && change.atMs >= earliestMs;
    return { ...member, statusAtMs: isTold ? change.atMs : 0 };
  });
}
