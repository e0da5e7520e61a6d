/** Filters out ping failures caused by an agent restart, so that they are not mistaken for packet loss. */
import type { AgentReport } from "../report/report.ts";

/** A ping is counted as lost when its probe ends, which can be a few seconds after the agent is back. */
const NOTICED_S = 5;

/**
 * Removes pings that were sent to a member before its agent started. The start time is known only from its own report.
 */
export function withoutPingsBeforeStart(
  reports: readonly AgentReport[],
): Pick<AgentReport, "name" | "pings">[] {
  const uptimesS = new Map(reports.map((each) => [each.name, (each.writtenAtMs - each.startedAtMs) / 1_000]));
  return reports.map(({ name, pings = [] }) => ({
    name,
    pings: pings.map(({ to, answeredAgoS, lostAgoS }) => {
      const counts = (ageS: number) => ageS < (uptimesS.get(to) ?? Infinity) - NOTICED_S;
      return { to, answeredAgoS: answeredAgoS.filter(counts), lostAgoS: lostAgoS.filter(counts) };
    }),
  }));
}
