/** Finds agents that cannot write their files, for example on a full disk. */
import { advise } from "../advice.ts";
import { brokenRuns, hasNeverPassed, isDiskFull } from "../causes/host_faults.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import type { FailedWrite } from "../../report/slow_write.ts";
import { isOutOfSpace } from "../../base/error_kinds.ts";
import { durationText, listNames } from "../../base/human_text.ts";
import { FOREIGN_FILE_TEXT } from "../../base/recognized_texts.ts";
import { unexcusedChecks } from "./services.ts";

/**
 * Failures older than this count as resolved. Most writes are retried every 30 s, so a persistent failure stays recent.
 * Tag writes are not retried, but the user's command has already shown the error.
 */
const RECENT_MS = 600_000;

export function failedWrites(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap((report) => {
    const writes = untoldWrites(report);
    if (writes.length === 0) return [];
    const errors = [...new Set(writes.map(({ error }) => error))];
    const isForSpace = errors.every(isOutOfSpace);
    if (isForSpace && isToldAsCause(facts, report) && !writes.some(({ isUnused }) => isUnused)) return [];
    return [{
      code: "write-failed",
      severity: "warning",
      text: `The agent on ${facts.describe(report.name)} cannot write ${
        listNames(writes.map(({ path }) => path).sort())
      }: ${listNames(errors)}.`,
      evidence: writes.slice(0, 8).map(({ path, atMs, isUnused }) =>
        isUnused
          ? `The agent is running without ${path}.`
          : `The last write to ${path} failed ${
            durationText(report.writtenAtMs - atMs)
          } ago. A restart would lose the change.`
      ),
      advice: [...new Set(writes.slice(0, 8).map(remedyFor)), nextStep(writes)].join(" "),
      members: [report.name],
    }];
  });
}

function remedyFor({ error, path }: FailedWrite): string {
  if (isOutOfSpace(error)) return "Free up space on that disk.";
  // Write access would not help, and the file may be the user's only copy of a key.
  return error === FOREIGN_FILE_TEXT
    ? advise`Rename ${path}, which the agent did not create.`
    : "Check the disk and the path, and give the agent's user write access to the file and its directory.";
}

/** An agent that may not write `SNAPSHOT.keys` doesn't try again, and a restart would lose its changed keys. */
function nextStep(writes: readonly FailedWrite[]): string {
  const needsRestart = writes.some(({ isUnused }) => isUnused);
  if (writes.some(({ path, error }) => path.endsWith(".keys") && !isOutOfSpace(error))) {
    return `Then repeat the last \`serf keys\` command${needsRestart ? ", and restart the agent" : ""}.`;
  }
  return needsRestart
    ? "Then restart the agent."
    : "The agent retries every 30 s, but you must rerun any `serf tags` command that failed.";
}

/** Finds full disks that have not caused a failure yet. */
export function fullDisks(facts: ReportIndex): Finding[] {
  const isUntold = (report: AgentReport) =>
    !report.snapshot?.error && untoldWrites(report).length === 0 && !report.awaitedFiles &&
    !isToldAsCause(facts, report);
  return facts.reports.filter(isDiskFull).filter(isUntold).map(({ name }) => ({
    code: "write-failed",
    severity: "warning",
    text: `The disk that holds the snapshot is full on ${facts.describe(name)}.`,
    evidence: ["It has less than 1 MB free, so writes and rollouts are about to fail."],
    advice: advise`Free up disk space on ${name}.`,
    members: [name],
  }));
}

/** True if a finding about a broken service already mentions the full disk. */
function isToldAsCause(facts: ReportIndex, report: AgentReport): boolean {
  if (!isDiskFull(report)) return false;
  return brokenRuns(facts, report).length > 0 ||
    unexcusedChecks(facts).some((failure) => failure.report === report && !hasNeverPassed(failure.check));
}

/** Omits writes that failed with the same error as the snapshot, because the snapshot's finding covers them. */
function untoldWrites({ writtenAtMs, snapshot, failedWrites = [] }: AgentReport): FailedWrite[] {
  return failedWrites.filter(({ atMs, isUnused }) => isUnused || writtenAtMs - atMs <= RECENT_MS)
    .filter(({ error }) => snapshot?.error.endsWith(error) !== true);
}
