/** Reports errors that the agents ran into, such as snapshot errors, failed config reloads and failed joins. */
import type { ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { NOT_A_SNAPSHOT } from "../../report/report.ts";
import { durationText } from "../../base/human_text.ts";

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
          ? "The agent is running without a snapshot, and has not changed the file."
          : `The last attempt failed ${durationText(writtenAtMs - snapshot.failedAtMs)} ago.`,
      ],
      advice: isOtherFile
        ? "Restart the agent with a different snapshot path. If the file is a damaged snapshot, remove it and restart."
        : "Free up space on that disk, or fix the file's permissions. The agent retries every 30 s.",
      members: [name],
    }];
  });
}

/** Finds agents whose last reload failed. They still work, but will read the same config files when they restart. */
export function reloads(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, writtenAtMs, reloadFailedAtMs }) => {
    if (reloadFailedAtMs === undefined) return [];
    return [{
      code: "reload-failed",
      severity: "error",
      text: `The last reload of the agent on ${
        facts.describe(name)
      } failed. It is still running with its old configuration, but may not start again.`,
      evidence: [`The reload failed ${durationText(writtenAtMs - reloadFailedAtMs)} ago.`],
      advice:
        "Run `serf reload` on that host to see the error. Fix the configuration before the agent restarts.",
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
        "Check that agents are running at these addresses, that they use the same encryption key and label, and that their `allowed_networks` include this host.",
      members: [name],
    }];
  });
}
