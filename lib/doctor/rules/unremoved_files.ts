/**
 * Finds deployment directories that the agent cannot delete. For example, a handler may have mounted a file system in
 * the directory, or created files that belong to another user.
 */
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";
import { listNames } from "../../base/human_text.ts";

export function unremovedFiles(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, unremovedCopies: copies = [] }): Finding[] =>
    copies.length === 0 ? [] : [{
      code: "files-left",
      severity: "warning",
      text: `The agent on ${facts.describe(name)} cannot delete what a handler has left in ${
        listNames(copies.map(({ path }) => path))
      }.`,
      evidence: copies.slice(0, 8).map(({ failure }) => `The error was: ${failure}.`),
      advice: "Unmount whatever is mounted there, and only then delete the rest as root. " +
        "Make the handler clean up its mounts and any files owned by other users, even when it fails.",
      members: [name],
    }]
  );
}
