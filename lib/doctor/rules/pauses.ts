/** Finds agents whose process recently stalled or was suspended. */
import type { Conclusion } from "../conclusion.ts";
import type { Finding } from "../finding.ts";
import {
  type AgentReport,
  type Standstill,
  STANDSTILL_MEMORY_MS,
  STANDSTILLS_MAX,
} from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText } from "../../base/human_text.ts";

/** A process's pauses are reported if they add up to at least this much. Less is normal on a busy host. */
const TOTAL_MS_MIN = 3_000;
/** How long a host counts as busy after a pause. */
const BUSY_MS = 180_000;

/** Returns one finding per agent, longest pause first. */
export function pauses(facts: ReportIndex): Conclusion {
  const paused = facts.reports.flatMap((report) => {
    const recent = reportedPauses(report);
    if (recent.length === 0) return [];
    // If an agent paused during its link tests, the results are useless, so later rules ignore the agent.
    const testedAtMs = Math.min(...report.checks.map(({ atMs }) => atMs));
    const isDuringTests = recent.some(({ atMs }) => atMs >= testedAtMs);
    return [{ name: report.name, isDuringTests, lengthsMs: recent.map(({ lengthMs }) => lengthMs) }];
  });
  paused.sort((a, b) => Math.max(...b.lengthsMs) - Math.max(...a.lengthsMs));
  return {
    findings: paused.map(({ name, lengthsMs }) => finding(facts, name, lengthsMs)),
    explains: { faultyMembers: paused.filter(({ isDuringTests }) => isDuringTests).map(({ name }) => name) },
  };
}

/** Returns the pauses of the last ten minutes, or none if they are too short to be reported. */
export function reportedPauses({ standstills, writtenAtMs }: AgentReport): Standstill[] {
  const recent = standstills.filter(({ atMs }) => writtenAtMs - atMs <= STANDSTILL_MEMORY_MS);
  return recent.reduce((sum, { lengthMs }) => sum + lengthMs, 0) < TOTAL_MS_MIN ? [] : recent;
}

/** True if the agent has paused in the last three minutes, however briefly. */
export function hasJustPaused({ standstills, writtenAtMs }: AgentReport): boolean {
  return standstills.some(({ atMs }) => writtenAtMs - atMs <= BUSY_MS);
}

function finding(facts: ReportIndex, name: string, lengthsMs: readonly number[]): Finding {
  const { length } = lengthsMs;
  const longest = durationText(Math.max(...lengthsMs));
  const times = length === 1 ? "once" : `${length >= STANDSTILLS_MAX ? "at least " : ""}${length} times`;
  return {
    code: "process-paused",
    severity: "warning",
    text: `The agent on ${facts.describe(name)} did not run for ${length > 1 ? "up to " : ""}${longest}. ` +
      `It paused ${times} in the last ${durationText(STANDSTILL_MEMORY_MS)}.`,
    evidence: [
      `Pause durations, newest first: ${lengthsMs.slice(0, 8).map(durationText).join(", ")}.`,
    ],
    advice:
      "Check whether that host is short of CPU or memory, whether its container has hit a resource limit, and whether " +
      "backups pause its virtual machine.",
    members: [name],
  };
}
