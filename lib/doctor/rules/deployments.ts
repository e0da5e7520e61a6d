/**
 * Finds two kinds of deployment problems:
 * - A deployment is taking a long time.
 * - Rollouts skip a host because its deployment handler was removed, even though the host still runs a service.
 */
import { shellCommand } from "../../base/shell_command.ts";
import { advise } from "../advice.ts";
import type { Finding, Remark } from "../finding.ts";
import { sharedRemarks } from "../remarks.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText, listNames } from "../../base/human_text.ts";

/** A deployment gets a remark once its handler has been running for this long. */
const LONG_RUN_MS = 30_000;

/** A host that still runs a service, but no longer has a handler for a retained event that it ran before. */
interface SkippedHost {
  readonly member: string;
  readonly name: string;
  /** Event names that the host handles but that have never been deployed. One of them may be a typo for `name`. */
  readonly undeployed: readonly string[];
}

function skippedHosts(facts: ReportIndex): SkippedHost[] {
  const deployed = new Set(facts.reports.flatMap(({ deployed = [] }) => deployed.map(({ name }) => name)));
  // A failing copy counts too, because a rollout with the fix would skip its host.
  const serves = (member: string) =>
    facts.member(member)?.copies?.some(({ state }) => state === "passing" || state === "failing") ?? false;
  return facts.reports.filter(({ name }) => serves(name)).flatMap(
    ({ name: member, unhandled = [], undeployed = [] }) =>
      unhandled.map((name) => ({
        member,
        name,
        undeployed: undeployed.filter((each) => !deployed.has(each)),
      })),
  );
}

export function misspeltHandlers(facts: ReportIndex): Finding[] {
  return skippedHosts(facts).filter(({ undeployed }) => undeployed.length > 0).map((
    { member, name, undeployed },
  ) => ({
    code: "handler-missing",
    severity: "warning",
    text: `Rollouts of \`${name}\` skip ${
      facts.describe(member)
    }: it still runs a service, but no longer has a handler for them.`,
    evidence: [
      `${member} has run \`${name}\` before.`,
      `It has a handler for ${
        listNames(undeployed.map((each) => `\`${each}\``))
      }, which has never been deployed.`,
    ],
    advice:
      advise`If that is a typo, put user:${name} in the handler's \`events\`, and run \`serf reload\` on ${member}. ` +
      "A handler with `retained` then catches up automatically. Otherwise, repeat the rollout.",
    members: [member],
  }));
}

/** Only a remark: with no sign of a typo, the handler may have been removed on purpose. */
export function removedHandlers(facts: ReportIndex): Remark[] {
  const remarks = skippedHosts(facts).filter(({ undeployed }) => undeployed.length === 0).map((
    { member, name },
  ) => ({
    member,
    text: (hosts: string) =>
      `Rollouts of '${name}' skip ${hosts}: it was deployed there before, but its handler is gone. ` +
      "If the services there need it, restore the handler, and run 'serf reload'.",
  }));
  return sharedRemarks("handler-removed", remarks);
}

/** The names of the deployments whose handlers are running on a host. */
export function runningNames({ deployed = [] }: AgentReport): string[] {
  return deployed.filter(({ state }) => state === "running").map(({ name }) => name);
}

/** The command that stops a rollout or catch-up and kills its handlers. */
export function killCommand(name: string): string {
  return shellCommand("serf rollout -stop -kill", { name });
}

/** Deployments are often slow, so this is only a remark. It matters because a drained host gets no traffic. */
export function longRuns({ reports }: ReportIndex): Remark[] {
  return reports.flatMap((report): Remark[] => {
    const { name: member, writtenAtMs, handlers, isHeld } = report;
    const sinceMs = handlers.filter(({ isDeployment }) => isDeployment).map(({ runningSinceMs }) =>
      runningSinceMs
    );
    const runningMs = writtenAtMs - Math.min(...sinceMs);
    const names = runningNames(report);
    if (runningMs < LONG_RUN_MS || names.length === 0) return [];
    const text = `The deployment of ${
      listNames(names.map((name) => `'${name}'`))
    } has been running on ${member} for ${durationText(runningMs)}${
      isHeld ? ", and is keeping its services out of DNS" : ""
    }. If it is stuck, stop it: ${killCommand(names[0]!)}`;
    return [{ code: "run-long", text, members: [member] }];
  });
}
