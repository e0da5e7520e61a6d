/** Finds the hosts on which the last run of a handler with `retained` has failed. */
import { shellCommand, shellWord } from "../../base/shell_command.ts";
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText } from "../text.ts";

export function failedRuns(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name: member, writtenAtMs, failedRuns = [] }) =>
    failedRuns.map(({ name, atMs, failure, isRepeated, isKeptOut }): Finding => ({
      code: "retained-failed",
      severity: "warning",
      text: `The last run of the event \`${name}\` has failed on ${facts.describe(member)}: ${
        failure.replace(/\.$/, "")
      }.`,
      evidence: [
        `It began ${durationText(Math.max(0, writtenAtMs - atMs))} ago, and is ${
          isRepeated ? "" : "not "
        }repeated by itself.`,
        ...isKeptOut ? ["The host stays out of DNS, because it has never served."] : [],
      ],
      advice:
        advise`Repair the host. Then roll out the payload that it should have: \`${
          rolloutCommand(member, name)
        } PAYLOAD\`. \`serf retained\` shows the retained one.` + (isKeptOut ? releaseAdvice(name) : ""),
      members: [member],
    }))
  );
}

function rolloutCommand(member: string, name: string): string {
  const node = /^\w[\w.-]*$/.test(member) ? member : "MEMBER";
  return shellCommand(`serf rollout -node=${node}`, { name });
}

function releaseAdvice(name: string): string {
  return advise` It also enters DNS after \`serf drain -off\` on that host, or after \`serf retained -delete=${
    shellWord(name) ?? "NAME"
  }\`.`;
}
