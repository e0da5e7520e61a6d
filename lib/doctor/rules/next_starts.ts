/** Finds agents that would not come back after a restart, and config changes that have not been applied yet. */
import { advise } from "../advice.ts";
import type { Finding, Remark } from "../finding.ts";
import type { StartFault } from "../../report/next_start.ts";
import { sharedRemarks } from "../remarks.ts";
import type { ReportIndex } from "../report_index.ts";
import { listNames } from "../../base/human_text.ts";

const ADVICE: ReadonlyMap<StartFault["kind"], string> = new Map([
  ["file", "Give the agent's user write access to that file and its directory."],
  [
    "key",
    "Put the cluster's current key in that host's configuration, with the same `encrypt_verify_*` options as the other members. `serf keys` updates only a `keyring_file`.",
  ],
  ["label", "Restore `label` on that host, unless you are changing it on all members."],
  ["address", "Fix that option before the agent restarts."],
]);
const VALIDATE =
  "Fix the configuration before the agent restarts. To see the error, run `serf validate` on that host's config files.";

export function nextStarts(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, nextStart, reloadFailedAtMs }) => {
    const fault = nextStart?.fault;
    // The `reload-failed` finding already covers this.
    if (fault === undefined || fault.kind === "configuration" && reloadFailedAtMs !== undefined) return [];
    const verb = fault.isBridged ? "might" : "would";
    return [{
      code: "start-would-fail",
      severity: "warning",
      text: `The agent on ${facts.describe(name)} ${verb} not come back after a restart: ${fault.text}.`,
      evidence: [],
      advice: ADVICE.get(fault.kind) ?? VALIDATE,
      members: [name],
    }];
  });
}

/** A reload succeeds without starting newly configured servers, so the operator may believe that they are running. */
export function missingServers(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, nextStart }) =>
    (nextStart?.missingServers ?? []).map((key): Finding => ({
      code: "server-missing",
      severity: "warning",
      text: `No server is listening at the ${key} of ${
        facts.describe(name)
      }: a reload does not apply this option.`,
      evidence: [],
      advice: advise`Restart the agent on ${name}.`,
      members: [name],
    }))
  );
}

export function pendingEdits({ reports }: ReportIndex): Remark[] {
  const edits = reports.flatMap(({ name: member, nextStart }) => {
    if (nextStart === undefined || nextStart.fault !== undefined) return [];
    const { toReload, toRestart, missingServers = [] } = nextStart;
    const keys = [...toRestart, ...toReload].filter((key) => !missingServers.includes(key));
    const step = toRestart.length > 0 ? "an agent restart" : "'serf reload'";
    const text = (hosts: string) => `A change to ${listNames(keys)} is waiting for ${step} on ${hosts}.`;
    return keys.length === 0 ? [] : { member, text };
  });
  return sharedRemarks("edit-pending", edits);
}
