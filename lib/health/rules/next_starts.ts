/** Finds agents that would not return after a restart, and edits of the configuration that are not applied yet. */
import type { Finding, Remark } from "../finding.ts";
import type { StartFault } from "../next_start.ts";
import type { ReportIndex } from "../report_index.ts";
import { listNames } from "../text.ts";

const ADVICE: ReadonlyMap<StartFault["kind"], string> = new Map([
  ["file", "Let the user of the agent write that file and its directory."],
  [
    "key",
    "Write the cluster's present key into the configuration of that host, with the same `encrypt_verify_*` options as the others. `serf keys` updates only a `keyring_file`.",
  ],
  ["label", "Restore `label` on that host, unless you are changing it on all members."],
  ["address", "Correct that option before the agent is restarted."],
]);
const VALIDATE =
  "Correct the configuration before the agent is restarted. On that host, `serf validate` with its files prints the reason.";

export function nextStarts(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, nextStart, reloadFailedAtMs }) => {
    const fault = nextStart?.fault;
    // The finding about the failed reload says the same.
    if (fault === undefined || fault.kind === "configuration" && reloadFailedAtMs !== undefined) return [];
    return [{
      code: "start-would-fail",
      severity: "warning",
      text: `The agent on ${facts.describe(name)} would not return after a restart: ${fault.text}.`,
      evidence: [],
      advice: ADVICE.get(fault.kind) ?? VALIDATE,
      members: [name],
    }];
  });
}

/** Hosts with the same edit share a remark. */
export function pendingEdits({ reports }: ReportIndex): Remark[] {
  const edits = reports.flatMap(({ name, nextStart }) => {
    if (nextStart === undefined || nextStart.fault !== undefined) return [];
    const { toReload, toRestart } = nextStart;
    const keys = [...toRestart, ...toReload];
    const step = toRestart.length > 0 ? "a restart of the agent" : "'serf reload'";
    return keys.length === 0 ? [] : { name, edit: `An edit of ${listNames(keys)} waits for ${step}` };
  });
  return Array.from(Map.groupBy(edits, ({ edit }) => edit), ([edit, same]) => {
    const members = same.map(({ name }) => name).sort();
    return { code: "edit-pending", text: `${edit} on ${listNames(members)}.`, members };
  });
}
