/** An agent that has just started learns of members and events that are old news. The page must not show them as new. */
import { LEARNING_MS } from "../history/reports.ts";
import type { AgentReport, MemberReport } from "../report/report.ts";

type Agent = Pick<AgentReport, "startedAtMs" | "joined">;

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
