/** Collects what the leader must know about the members before it can plan or suggest a rollback. */
import type { Settings } from "../model/request.ts";
import type { VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, lastRunOf } from "../rollback/history.ts";
import type { FleetState } from "../rollback/retention.ts";
import { Fleet } from "../fleet/fleet.ts";
import { askHistory } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { behindOutside, findMembers } from "../fleet/member_selection.ts";

export interface RollbackFacts {
  readonly fleet: Fleet;
  readonly history: DeploymentHistory;
}

/** Asks all members for their records. @throws {Error} if the selection has no target. */
export async function askForRollback(leader: LeaderContext, settings: Settings): Promise<RollbackFacts> {
  const fleet = new Fleet(leader.cluster, settings);
  await findMembers(leader, fleet, settings, true);
  const { targets, warnings } = fleet.members;
  if (targets.length > 0) {
    await fleet.askSecrets(leader.files.secrets);
    return { fleet, history: await askHistory(leader, fleet, settings) };
  }
  throw new Error(
    warnings[0] ??
      `None of the selected members that answered has a handler for 'user:${settings.name}'. Check the event name and 'serf members'`,
  );
}

/** @param main the version that the rollback would retain. */
export function fleetStateOf(
  { fleet, history: { hosts } }: RollbackFacts,
  main: VersionIdentity,
  isAutomatic: boolean,
): FleetState {
  const isFailing = (name: string) =>
    fleet.facts.get(name)!.isFailing || lastRunOf(hosts.get(name)!)?.state !== "ok";
  return {
    main,
    failing: new Set(hosts.keys().filter(isFailing)),
    current: new Set(hosts.keys().filter((name) => fleet.facts.get(name)!.current === main.version)),
    behindOutside: behindOutside(fleet, main.version),
    lastStamps: Array.from(fleet.facts.values(), ({ lastStamp = 0 }) => lastStamp),
    isAutomatic,
  };
}
