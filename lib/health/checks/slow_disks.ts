/** Finds agents whose writes wait for a disk. */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { type SlowWrite, STANDARD_OUTPUT } from "../slow_write.ts";
import { durationText, listNames } from "../text.ts";

const RECENT_MS = 600_000;

/** A write that still waits is an error. One that ended in the last ten minutes is a warning. */
export function slowDisks(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, writtenAtMs, slowWrites = [] }): Finding[] => {
    const waiting = slowWrites.filter(({ endedAtMs }) => endedAtMs === 0);
    const recent = slowWrites.filter(({ endedAtMs }) =>
      endedAtMs > 0 && writtenAtMs - endedAtMs <= RECENT_MS
    );
    const isWaiting = waiting.length > 0, named = isWaiting ? waiting : recent;
    if (named.length === 0) return [];
    const files = listNames(named.map(fileText));
    const longest = durationText(Math.max(...named.map(({ lengthMs }) => lengthMs)));
    const isOnlyLog = named.every(({ path }) => path === STANDARD_OUTPUT);
    return [{
      code: "disk-slow",
      severity: isWaiting ? "error" : "warning",
      text: `The agent on ${facts.describe(name)} ${
        isWaiting ? "has waited" : "waited"
      } ${longest} to write ${files}.`,
      evidence: [...waiting, ...recent].slice(0, 8).map((write) => evidenceText(write, writtenAtMs)),
      advice: isOnlyLog
        ? "Look at the program that reads the output of the agent, or at the disk of the log file."
        : "Look at the disk of these files: a frozen file system, a network disk that does not answer, or heavy load. " +
          "Changes that wait are lost if the agent ends.",
      members: [name],
    }];
  });
}

function fileText({ path }: SlowWrite): string {
  return path === STANDARD_OUTPUT ? "its log" : path;
}

function evidenceText({ path, lengthMs, endedAtMs }: SlowWrite, nowMs: number): string {
  const length = durationText(lengthMs);
  if (endedAtMs === 0) return `A write to ${path} began ${length} ago, and has not ended.`;
  return `A write to ${path} took ${length}, and ended ${durationText(nowMs - endedAtMs)} ago.`;
}
