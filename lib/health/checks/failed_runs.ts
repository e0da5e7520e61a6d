/** Finds the hosts on which the last run of a retained event has failed. */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText } from "../text.ts";

export function failedRuns(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name: member, writtenAtMs, failedRuns = [] }) =>
    failedRuns.map(({ name, atMs, failure }): Finding => ({
      code: "retained-failed",
      severity: "warning",
      text: `The last run of the retained event \`${name}\` has failed on ${facts.describe(member)}: ${
        failure.replace(/\.$/, "")
      }.`,
      evidence: [
        `It began ${durationText(Math.max(0, writtenAtMs - atMs))} ago, and is not repeated by itself.`,
      ],
      advice:
        "Repair the host. Then run the event there again, with `serf rollout -node=MEMBER NAME PAYLOAD`.",
      members: [member],
    }))
  );
}
