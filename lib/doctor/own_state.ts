/** Summarizes the health of the agent that `serf status` is connected to. */
import { lostEvents } from "./rules/lost_events.ts";
import { pauses } from "./rules/pauses.ts";
import { troubledHandlers } from "./rules/handlers.ts";
import { reloads, snapshots } from "./rules/processes.ts";
import { queues } from "./rules/queues.ts";
import { flappingChecks, unexcusedChecks } from "./rules/services.ts";
import { slowDisks } from "./rules/slow_disks.ts";
import type { AgentReport } from "../report/report.ts";
import { ReportIndex } from "./report_index.ts";
import { listNames } from "../base/human_text.ts";
import { failedWrites } from "./rules/failed_writes.ts";

/** The rules that need only an agent's own report, each with the words that follow the agent's name. */
const PROBLEMS: readonly (readonly [rule: (facts: ReportIndex) => readonly unknown[], words: string])[] = [
  [snapshots, "cannot write its snapshot"],
  [failedWrites, "cannot write a file"],
  [reloads, "could not reload its configuration"],
  [slowDisks, "has a slow disk"],
  [(facts) => pauses(facts).findings, "was paused"],
  [unexcusedChecks, "has a failing check"],
  [flappingChecks, "has a flapping check"],
  [troubledHandlers, "has a failing or slow event handler"],
  [lostEvents, "has lost events"],
  [queues, "has a long message queue"],
];

/**
 * Returns a sentence such as `web-1 is healthy.` The agent is called healthy only if its report shows no problems.
 * @param isServiceBroken if true, "healthy" would be misleading, so the sentence always points to `serf doctor`.
 */
export function ownStateOf(report: AgentReport, isServiceBroken = false): string {
  const { name, healthScore } = report;
  // The member list can be long, and these rules need only the agent's own entry, which shows what is being deployed.
  const members = report.members.filter((member) => member.name === name);
  const facts = new ReportIndex({ self: { ...report, members }, others: [], answeredBy: {} });
  const problems = [
    ...solitudeOf(report),
    ...PROBLEMS.filter(([rule]) => rule(facts).length > 0).map(([, words]) => words),
  ];
  const score = healthScore === 0 ? [] : [`has a health score of ${healthScore} (0 is healthy)`];
  if (problems.length > 0) return `${name} ${listNames([...problems, ...score])}: run 'serf doctor'.`;
  if (isServiceBroken) return "Run 'serf doctor'.";
  // Agents that don't report their start time, such as HashiCorp's, don't report failed joins either.
  const isUnclear = report.startedAtMs === 0 && report.members.length === 1;
  const state = report.drainedAtMs === undefined ? "is healthy" : "is drained";
  return `${name} ${score[0] ?? (isUnclear ? "knows of no other members" : state)}.`;
}

/** Explains why an agent has no live peers. Returns nothing if it is meant to run alone, or its peers have left. */
function solitudeOf({ name, members, joinFault, rejoinFault }: AgentReport): string[] {
  if (members.some((member) => member.name !== name && member.status === "alive")) return [];
  if (members.some(({ status }) => status === "failed")) return ["cannot reach any other member"];
  if (joinFault !== undefined) return ["has not been able to join its cluster"];
  return rejoinFault === undefined ? [] : ["cannot reach any previously known member"];
}
