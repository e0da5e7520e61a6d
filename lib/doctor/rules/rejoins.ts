/** Reports an agent that is alone after a restart, because it cannot reach any of the members in its snapshot. */
import { shellCommand } from "../../base/shell_command.ts";
import type { RejoinFault } from "../../report/report.ts";
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";

export function rejoins(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, joinFault, rejoinFault }) => {
    // A failed join already has its own finding, which says that the agent is alone.
    if (rejoinFault === undefined || joinFault !== undefined || facts.explained.faultyMembers.has(name)) {
      return [];
    }
    const { members, count, error } = rejoinFault;
    const more = count > members.length ? ` and ${count - members.length} more` : "";
    return [{
      code: "rejoin-failed",
      severity: "warning",
      text: `${facts.describe(name)} is alone: it cannot reach any previously known member (${
        members.join(", ")
      }${more}).`,
      evidence: [error],
      advice:
        "The agent keeps trying. Check the network, and start the agents on those hosts. If they are gone for " +
        advise`good, dismiss this warning on ${name}: ` + `${dismissal(rejoinFault)}.`,
      members: [name],
    }];
  });
}

function dismissal({ members, count }: RejoinFault): string {
  if (count > members.length) return "set `keep_joining` to false, and restart the agent";
  return `\`${members.map((name) => shellCommand("serf force-leave", { name })).join("; ")}\``;
}
