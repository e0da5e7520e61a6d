/** Finds failing or slow event handlers. */
import { advise } from "../advice.ts";
import { brokenRuns, refusedRuns } from "../causes/host_faults.ts";
import { HANDLER_PREFIX } from "../../base/recognized_texts.ts";
import type { Finding, Remark } from "../finding.ts";
import { sharedRemarks } from "../remarks.ts";
import type { AgentReport, HandlerReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText } from "../../base/human_text.ts";
import { killCommand, runningNames } from "./deployments.ts";

const RECENT_MS = 600_000;
const SLOW_HANDLER_MS = 5_000;
/**
 * Deployments are expected to be slow, so a running deployment gets this higher limit as long as no events are waiting.
 */
const SLOW_DEPLOYMENT_MS = 600_000;
const PREVENTION =
  "To prevent this, give the handler a `timeout`, or have it run slow tasks in the background.";

/** Finds failing or slow event handlers, slowest first. */
export function handlers(facts: ReportIndex): Finding[] {
  const all = facts.reports.flatMap((report) => report.handlers.map((handler) => ({ report, handler })));
  return all.sort((a, b) => slownessMs(b.report, b.handler) - slownessMs(a.report, a.handler))
    .flatMap((
      { report, handler },
    ) => [...failureFindings(facts, report, handler), ...slownessFindings(facts, report, handler)]);
}

/** The handlers that fail or are slow, including any already covered by a deployment finding. */
export function troubledHandlers({ reports }: ReportIndex): HandlerReport[] {
  return reports.flatMap((report) =>
    report.handlers.filter((handler) => openFailure(report, handler) || slownessMs(report, handler) > 0)
  );
}

/** A failure is no longer a problem once the handler has succeeded for the same event. */
export function recoveredHandlers({ reports }: ReportIndex): Remark[] {
  const remarks = reports.flatMap((report) =>
    report.handlers.filter((handler) => isRecent(report, handler.failedAtMs) && !openFailure(report, handler))
      .map((handler) => ({
        member: report.name,
        text: (hosts: string) =>
          `${subjectOf(handler, handler.failedEvent)} failed on ${hosts} in the last ten minutes, ` +
          `but has succeeded since. The error was: ${handler.error}`,
      }))
  );
  return sharedRemarks("handler-recovered", remarks);
}

export function refusedRollouts(facts: ReportIndex): Remark[] {
  const remarks = facts.reports.flatMap((report) =>
    refusedRuns(facts, report).filter(({ failedAtMs }) => isRecent(report, failedAtMs)).map((
      { name, version, failure, hasSucceededBefore },
    ) => ({
      member: report.name,
      text: (hosts: string) =>
        `\`${`${name} ${version}`.trim()}\` was refused on ${hosts}: ${failure}. ` +
        `${hasSucceededBefore ? "The running version is unchanged" : "No host has installed it"}. ` +
        "Roll out a fixed version.",
    }))
  );
  return sharedRemarks("rollout-refused", remarks);
}

/** Names the handler by its event, or by its program if the event is unknown. */
function subjectOf({ command }: HandlerReport, event: string | undefined): string {
  return event ? `${HANDLER_PREFIX}\`${event}\`` : `The event handler \`${command}\``;
}

function isRecent({ writtenAtMs }: AgentReport, atMs: number): boolean {
  return atMs > 0 && writtenAtMs - atMs <= RECENT_MS;
}

/** The latest recent failure with no success since. */
function openFailure(report: AgentReport, { unresolved }: HandlerReport): HandlerReport["unresolved"] {
  return unresolved && isRecent(report, unresolved.atMs) ? unresolved : undefined;
}

function runningMsOf({ writtenAtMs }: AgentReport, { runningSinceMs }: HandlerReport): number {
  return runningSinceMs === 0 ? 0 : writtenAtMs - runningSinceMs;
}

/** The duration of a handler's current or recent run, or 0 if the run is not slow. */
function slownessMs(report: AgentReport, handler: HandlerReport): number {
  const { endedAtMs, lastMs, waiting, isDeployment, wasDeployment } = handler;
  const runningMs = runningMsOf(report, handler);
  if (runningMs >= (isDeployment && waiting === 0 ? SLOW_DEPLOYMENT_MS : SLOW_HANDLER_MS)) return runningMs;
  return isRecent(report, endedAtMs) && !wasDeployment && lastMs >= SLOW_HANDLER_MS ? lastMs : 0;
}

function failureFindings(facts: ReportIndex, report: AgentReport, handler: HandlerReport): Finding[] {
  const failure = openFailure(report, handler);
  if (failure === undefined) return [];
  const { event, error } = failure;
  const { runs, failures, lastLine, failedEvent, failedAtMs } = handler;
  // Don't repeat an error that a failed deployment's finding already shows.
  const deployments = [...brokenRuns(facts, report), ...refusedRuns(facts, report)];
  if (deployments.some(({ name }) => event === `user:${name}`)) return [];
  const hasLine = lastLine !== undefined && failedEvent === event;
  return [{
    code: "handler-failed",
    severity: "warning",
    text: `${subjectOf(handler, event)} is failing on ${facts.describe(report.name)}: ${error}.`,
    evidence: [
      `${failures} of ${runs} runs failed, most recently ${
        durationText(report.writtenAtMs - failedAtMs)
      } ago.`,
      ...hasLine ? [`Last line of output: ${lastLine}`] : [],
    ],
    advice: "To see the handler's output, follow the agent's debug log: `serf monitor -log-level=debug`.",
    members: [report.name],
  }];
}

function slownessFindings(facts: ReportIndex, report: AgentReport, handler: HandlerReport): Finding[] {
  const slowMs = slownessMs(report, handler);
  if (slowMs === 0) return [];
  const isRunning = slowMs === runningMsOf(report, handler);
  // While a later run is in progress, the report names that run's event instead.
  const event = isRunning || handler.runningSinceMs === 0 ? handler.event : undefined;
  const what = `${isRunning ? "has been running for" : "took"} ${durationText(slowMs)}`;
  return [{
    code: "handler-slow",
    severity: "warning",
    text: `${subjectOf(handler, event)} ${what} on ${facts.describe(report.name)}.`,
    evidence: handler.waiting === 0 ? [] : [`Events waiting for this handler: ${handler.waiting}.`],
    advice: isRunning ? hangAdvice(report, handler) : `It delayed later events. ${PREVENTION}`,
    members: [report.name],
  }];
}

/** A new `timeout` applies only to later runs, so the advice first explains how to stop the current run. */
function hangAdvice(report: AgentReport, { isDeployment }: HandlerReport): string {
  // Runs of plain events are recorded too. Such a run must belong to this handler if no other handler is running.
  const isAlone = report.handlers.filter(({ runningSinceMs }) => runningSinceMs > 0).length === 1;
  const [name] = isDeployment || isAlone ? runningNames(report) : [];
  const end = name === undefined
    ? advise`kill its process on ${report.name}`
    : advise`stop it: \`${killCommand(name)}\``;
  return `Later events are blocked until it finishes. If it is stuck, ${end}. ${PREVENTION}`;
}
