/** Finds the hosts that cannot catch up, because they do not get the files of the retained version. */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText } from "../text.ts";

export function missingFiles(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name: member, writtenAtMs, awaitedFiles = [] }) =>
    awaitedFiles.map(({ name, atMs, failure }): Finding => ({
      code: "files-missing",
      severity: "warning",
      text: `${facts.describe(member)} lacks the files of the retained event \`${name}\`: ${
        failure.replace(/\.$/, "")
      }.`,
      evidence: [`It has tried for ${durationText(Math.max(0, writtenAtMs - atMs))}, and keeps trying.`],
      advice:
        "If no live member has the files, start one that has them, or roll out again with `-retain -file`. " +
        "Otherwise, check the disk of that host.",
      members: [member],
    }))
  );
}
