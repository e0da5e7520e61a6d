/** Finds the hosts on which the last run of a handler with `retained` has failed. */
import { shellCommand, shellWord } from "../../base/shell_command.ts";
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { stateIn } from "../service_state.ts";
import { durationText, listNames } from "../text.ts";

/** Other members choose the names. */
const UNASKED_NAMES_MAX = 16;

export function failedRuns(facts: ReportIndex): Finding[] {
  return [...reportedRuns(facts), ...unaskedRuns(facts).slice(0, UNASKED_NAMES_MAX)];
}

/** A large cluster has members that a diagnosis does not ask. Gossip tells that their runs have failed, but not why. */
function unaskedRuns(facts: ReportIndex): Finding[] {
  return stateIn(facts.self).failedRuns.flatMap(({ name, members: all }): Finding[] => {
    const members = all.filter((member) => facts.reportOf(member) === undefined);
    const subject = name === "" ? "a retained event" : `the event \`${name}\``;
    return members.length === 0 ? [] : [{
      code: "retained-failed",
      severity: "warning",
      text: `The last run of ${subject} has failed on ${listNames(members)}.`,
      evidence: ["This is known from gossip alone. The diagnosis has no report with the reason."],
      advice: "`serf deployed` shows the reason and the versions.",
      members,
    }];
  });
}

function reportedRuns(facts: ReportIndex): Finding[] {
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
