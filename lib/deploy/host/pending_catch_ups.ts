/** Reports whether this host may still be running outdated versions or secrets. `serf app` holds its workers until it isn't. */
import type { DeploymentReport } from "../../report/deployments.ts";
import { namesOf } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import type { HostState } from "./host_state.ts";
import type { MissedSecrets } from "./missed_secrets.ts";
import { failedAttempt, holdOf } from "./verdict.ts";

export function pendingCatchUps(
  { handlers, records, retained, files }: Host,
  state: HostState,
  secrets: MissedSecrets,
): Pick<DeploymentReport, "pendingCatchUps" | "isUnsynced"> {
  const names = records.isSaved ? namesOf(handlers.configured.filter(({ retained }) => retained)) : [];
  const pending = names.filter((name) => {
    if (!retained.isKnown) return true;
    const deployment = state.deploymentStateOf(name);
    const { value } = deployment;
    // A retry, or a catch-up whose files are overdue, can wait without end for other hosts.
    if (value === undefined || failedAttempt(deployment) !== undefined || files.isOverdue(value)) {
      return false;
    }
    return secrets.isPending(name) || holdOf(state.retainedHandlersOf(name), deployment, true) === "held";
  });
  return {
    ...pending.length > 0 && { pendingCatchUps: pending },
    ...names.length > 0 && !retained.isSynced && { isUnsynced: true },
  };
}
