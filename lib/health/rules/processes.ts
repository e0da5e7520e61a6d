/** Finds the problems that an agent reports about itself: handlers, snapshot, reloads and joins. */
import { advise } from "../advice.ts";
import type { ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { type AgentReport, type HandlerReport, NOT_A_SNAPSHOT } from "../report.ts";
import { durationText } from "../text.ts";
import { killCommand, runningNames } from "./deployments.ts";

const RECENT_MS = 600_000;
const SLOW_HANDLER_MS = 5_000;
/** Deployments take long by nature. This limit applies to a running one, while no event waits. */
const SLOW_DEPLOYMENT_MS = 600_000;
/** Two times in a report can differ by this much for the same moment. */
const SAME_RUN_MS = 1_000;
const PREVENTION =
  "For later runs, give the handler a `timeout`, or let it start long work in the background.";
const RECOVERED = "Its last run has succeeded. This warning ends ten minutes after the failure.";

/** Finds event handlers that fail or are slow, the slowest first. */
export function handlers(facts: ReportIndex): Finding[] {
  const all = facts.reports.flatMap((report) => report.handlers.map((handler) => ({ report, handler })));
  return all.sort((a, b) => slownessMs(b.report, b.handler) - slownessMs(a.report, a.handler))
    .flatMap(({ report, handler }) => handlerFindings(facts, report, handler));
}

function runningMsOf({ writtenAtMs }: AgentReport, { runningSinceMs }: HandlerReport): number {
  return runningSinceMs === 0 ? 0 : writtenAtMs - runningSinceMs;
}

/** The duration of a handler's current or recent run, if that is too long; else 0. */
function slownessMs(report: AgentReport, handler: HandlerReport): number {
  const { endedAtMs, lastMs, waiting, isDeployment, wasDeployment } = handler;
  const runningMs = runningMsOf(report, handler);
  if (runningMs >= (isDeployment && waiting === 0 ? SLOW_DEPLOYMENT_MS : SLOW_HANDLER_MS)) return runningMs;
  const isRecent = report.writtenAtMs - endedAtMs <= RECENT_MS;
  return isRecent && !wasDeployment && lastMs >= SLOW_HANDLER_MS ? lastMs : 0;
}

function handlerFindings(facts: ReportIndex, report: AgentReport, handler: HandlerReport): Finding[] {
  const { command, runs, failures, error, failedAtMs, lastLine, lastMs, waiting } = handler;
  const host = facts.describe(report.name);
  const members = [report.name];
  const findings: Finding[] = [];
  if (failures > 0 && report.writtenAtMs - failedAtMs <= RECENT_MS) {
    const hasRecovered = handler.endedAtMs - failedAtMs > SAME_RUN_MS;
    findings.push({
      code: "handler-failed",
      severity: "warning",
      text: `The event handler \`${command}\` ${hasRecovered ? "has failed" : "fails"} on ${host}: ${error}.`,
      evidence: [
        `${failures} of ${runs} runs failed, most recently ${
          durationText(report.writtenAtMs - failedAtMs)
        } ago.`,
        ...(lastLine === undefined ? [] : [`The last line that it printed: ${lastLine}`]),
        ...hasRecovered ? [RECOVERED] : [],
      ],
      advice: "Its output is in the agent's log at level DEBUG: `serf monitor -log-level=debug`.",
      members,
    });
  }
  const runningMs = runningMsOf(report, handler);
  const slowMs = slownessMs(report, handler);
  if (slowMs > 0) {
    findings.push({
      code: "handler-slow",
      severity: "warning",
      text: slowMs === runningMs
        ? `The event handler \`${command}\` has been running for ${durationText(runningMs)} on ${host}.`
        : `The event handler \`${command}\` took ${durationText(lastMs)} on ${host}.`,
      evidence: waiting === 0 ? [] : [`${waiting} events wait for it.`],
      advice: slowMs === runningMs
        ? hangAdvice(report, handler)
        : `Later events have waited for it. ${PREVENTION}`,
      members,
    });
  }
  return findings;
}

/** A new `timeout` applies only to later runs, so the advice first says how to end this one. */
function hangAdvice(report: AgentReport, { isDeployment }: HandlerReport): string {
  // The run of a plain event is recorded too. It belongs to this handler if no other one runs.
  const isAlone = report.handlers.filter(({ runningSinceMs }) => runningSinceMs > 0).length === 1;
  const [name] = isDeployment || isAlone ? runningNames(report) : [];
  const end = name === undefined
    ? advise`end its process on ${report.name}`
    : advise`end it: \`${killCommand(name)}\``;
  return `Later events wait until it has ended. If it hangs, ${end}. ${PREVENTION}`;
}

export function snapshots(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, writtenAtMs, snapshot }) => {
    if (snapshot === undefined || snapshot.error === "") return [];
    const isOtherFile = snapshot.error === NOT_A_SNAPSHOT;
    return [{
      code: "snapshot-failed",
      severity: "error",
      text: `The agent on ${
        facts.describe(name)
      } cannot write its snapshot ${snapshot.path}: ${snapshot.error}.`,
      evidence: [
        isOtherFile
          ? "The agent runs without a snapshot, and has not changed the file."
          : `The last attempt failed ${durationText(writtenAtMs - snapshot.failedAtMs)} ago.`,
      ],
      advice: isOtherFile
        ? "Restart the agent with another path. If the file is a damaged snapshot, remove it and restart."
        : "Free space on that disk, or correct the permissions of the file. The agent tries again every 30 s.",
      members: [name],
    }];
  });
}

/** Finds agents whose last reload has failed. They work now, but their next start reads the same files. */
export function reloads(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, writtenAtMs, reloadFailedAtMs }) => {
    if (reloadFailedAtMs === undefined) return [];
    return [{
      code: "reload-failed",
      severity: "error",
      text: `The last reload of the agent on ${
        facts.describe(name)
      } failed. It still runs with its old configuration, but may not start again.`,
      evidence: [`The reload failed ${durationText(writtenAtMs - reloadFailedAtMs)} ago.`],
      advice:
        "Run `serf reload` on that host, which prints the reason. Correct the configuration before the agent is restarted.",
      members: [name],
    }];
  });
}

export function joins(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, aliveCount, joinFault }) => {
    if (joinFault === undefined || aliveCount > 1 || facts.explained.faultyMembers.has(name)) return [];
    return [{
      code: "join-failed",
      severity: "error",
      text: `${facts.describe(name)} is alone: it could not join ${
        joinFault.addresses.join(", ") || "any member"
      }.`,
      evidence: [joinFault.error],
      advice:
        "Check these addresses, that their agents run, that all have the same encryption key and label, and that their `allowed_networks` include this host.",
      members: [name],
    }];
  });
}
