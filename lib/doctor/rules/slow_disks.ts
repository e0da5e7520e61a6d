/** Finds agents with slow or stalled disk writes. */
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { type SlowWrite, STANDARD_OUTPUT } from "../../report/slow_write.ts";
import { durationText, listNames } from "../../base/human_text.ts";

const RECENT_MS = 600_000;

/**
 * Returns one finding per agent, worst write first. A write that is still pending is an error. A slow write that
 * finished in the last ten minutes is a warning.
 */
export function slowDisks(facts: ReportIndex): Finding[] {
  return facts.reports.map((report) => ({ report, writes: recentWrites(report) }))
    .filter(({ writes }) => writes.length > 0)
    .sort((a, b) => worstFirst(a.writes[0]!, b.writes[0]!))
    .map(({ report, writes }) => finding(facts, report, writes));
}

function recentWrites({ writtenAtMs, slowWrites = [] }: AgentReport): SlowWrite[] {
  return slowWrites.filter((write) => isWaiting(write) || writtenAtMs - write.endedAtMs <= RECENT_MS)
    .sort(worstFirst);
}

function isWaiting({ endedAtMs }: SlowWrite): boolean {
  return endedAtMs === 0;
}

function worstFirst(a: SlowWrite, b: SlowWrite): number {
  return Number(isWaiting(b)) - Number(isWaiting(a)) || b.lengthMs - a.lengthMs;
}

/** @param writes non-empty, worst first. */
function finding(
  facts: ReportIndex,
  { name, writtenAtMs }: AgentReport,
  writes: readonly SlowWrite[],
): Finding {
  const worst = writes[0]!;
  const named = isWaiting(worst) ? writes.filter(isWaiting) : writes;
  const waited = `${isWaiting(worst) ? "has been waiting" : "waited"} ${durationText(worst.lengthMs)}`;
  const isOnlyLog = named.every(({ path }) => path === STANDARD_OUTPUT);
  return {
    code: "disk-slow",
    severity: isWaiting(worst) ? "error" : "warning",
    text: `The agent on ${facts.describe(name)} ${waited} to write ${listNames(named.map(fileText).sort())}.`,
    evidence: writes.slice(0, 8).map((write) => evidenceText(write, writtenAtMs)),
    advice: isOnlyLog
      ? "Check the program that reads the agent's output, or the disk that holds the log file."
      : "Check the disk that holds these files for a frozen file system, an unresponsive network mount, or heavy load. " +
        "Pending changes will be lost if the agent exits.",
    members: [name],
  };
}

function fileText({ path }: SlowWrite): string {
  return path === STANDARD_OUTPUT ? "its log" : path;
}

function evidenceText({ path, lengthMs, endedAtMs }: SlowWrite, nowMs: number): string {
  const length = durationText(lengthMs);
  if (endedAtMs === 0) return `A write to ${path} began ${length} ago and has not finished.`;
  return `A write to ${path} took ${length} and finished ${durationText(nowMs - endedAtMs)} ago.`;
}
