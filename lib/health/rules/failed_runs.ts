/** Finds the hosts on which the last run of a retained name has failed. */
import { shellWord } from "../../base/shell_command.ts";
import { advise } from "../advice.ts";
import { type FailedRun, rollbackCommand } from "../deployments.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { stateIn } from "../service_state.ts";
import { durationText, listNames } from "../text.ts";

/** Other members choose the names. */
const UNASKED_NAMES_MAX = 16;
/** Matches the three forms that {@linkcode shellWord} writes. */
const SHELL_WORD = /^(?:[\w.:/-]+|'[^'"`\\&|<>^%\u2018-\u201f]*'|"\$\(printf '[\w./\\-]*'\)")$/;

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
      advice: "`serf deployed` shows the reason." + (name === "" ? "" : ` ${backAdvice(name)}`),
      members,
    }];
  });
}

function reportedRuns(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name: member, writtenAtMs, failedRuns = [] }) =>
    failedRuns.map((run): Finding => ({
      code: "retained-failed",
      severity: "warning",
      text: `The last run of the event \`${run.name}\` has failed on ${facts.describe(member)}: ${
        run.failure.replace(/\.$/, "")
      }.`,
      evidence: [
        `It began ${durationText(Math.max(0, writtenAtMs - run.atMs))} ago, and is ${
          run.isRepeated ? "" : "not "
        }repeated by itself.`,
        ...run.isKeptOut ? ["The host stays out of DNS, because it has never served."] : [],
      ],
      advice: backAdvice(run.name) + repairAdvice(member, run) +
        (run.isKeptOut ? releaseAdvice(run.name) : ""),
      members: [member],
    }))
  );
}

function backAdvice(name: string): string {
  return advise`If the version is at fault, take it back: \`${rollbackCommand(name)}\`.` +
    " Without an earlier version, roll out a corrected one.";
}

function repairAdvice(member: string, run: FailedRun): string {
  const start = " If the host is at fault, repair it, and give it the retained version";
  const command = repeatCommand(member, run);
  return command === undefined ? `${start} with a roll-out.` : start + advise`: \`${command}\`.`;
}

/** The member has written the command, and users paste it. So it may only roll out this name to that member. */
function repeatCommand(member: string, { name, repeat = "" }: FailedRun): string | undefined {
  const [node, word] = [member, name].map(shellWord);
  if (node === undefined || word === undefined) return undefined;
  const end = ["", "-- "].find((end) => `${repeat} `.startsWith(`serf rollout -node=${node} ${end}${word} `));
  if (end === undefined) return undefined;
  const payload = repeat.slice(`serf rollout -node=${node} ${end}${word} `.length);
  const hasFlag = end === "" && [name, payload].some((operand) => /^'?-/.test(operand));
  return !hasFlag && (payload === "" || SHELL_WORD.test(payload)) ? repeat : undefined;
}

function releaseAdvice(name: string): string {
  const word = shellWord(name);
  const other = word === undefined ? "" : advise`, or after \`serf retained -delete=${word}\``;
  return ` It also enters DNS after \`serf drain -off\` on that host${other}.`;
}
