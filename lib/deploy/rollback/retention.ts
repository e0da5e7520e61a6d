/**
 * Decides whether the version restored by a rollback should also be retained, so that new and returning hosts install
 * it.
 */
import { listNames } from "../../base/human_text.ts";
import { identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, everyoneIn, lastRunOf, quoted, sameBuildTest } from "./history.ts";
import { type LeftOut, leftOutHosts, unselectedDownHosts } from "./left_out.ts";
import type { Routes } from "./routes.ts";

/** What the leader knows besides the records. */
export interface FleetState {
  /** The version that the rollback would retain. */
  readonly main: VersionIdentity;
  /** The selected hosts that are already failing, and the selected hosts that have the main version. */
  readonly failing: ReadonlySet<string>;
  readonly current: ReadonlySet<string>;
  /** The members outside the selection that may lack the main version. */
  readonly behindOutside: readonly string[];
  /** The stamp of the newest deployment that each member knows. */
  readonly lastStamps: readonly number[];
  /** True for `-auto-rollback`. */
  readonly isAutomatic: boolean;
  /** True once the rollback has acquired its lease. */
  readonly hasStarted?: boolean;
}

export interface Retention {
  readonly retains: boolean;
  /**
   * The hosts that `only_if` skipped. The rollback offers them the version before retaining it, so that they don't all
   * catch up at once.
   */
  readonly offered: readonly string[];
  /** Why the version will not be retained, even though it should be. */
  readonly warning?: string;
}

const NONE: Retention = { retains: false, offered: [] };

export function decideRetention(history: DeploymentHistory, routes: Routes, fleet: FleetState): Retention {
  if (!isDue(history, routes, fleet)) return NONE;
  const isSameBuild = sameBuildTest(history);
  if (!routes.isAgreed || !isCompatible(routes.main, fleet.main) && !isSameBuild(routes.main, fleet.main)) {
    const warning = "nothing will be retained, because the hosts are rolling back to different versions";
    return routes.value === "taken-back" ? { ...NONE, warning } : NONE;
  }
  const lacking = [...history.hosts].filter(([member, host]) =>
    host.hasRetained && !routes.destinations.has(member) && !fleet.current.has(member) &&
    !(host.isCurrent && isSameBuild(identityOf(lastRunOf(host) ?? {}), fleet.main))
  );
  const offered = lacking.filter(([, { wasSkipped }]) => wasSkipped).map(([member]) => member);
  // A failing host is not serving any traffic, so it can safely catch up immediately.
  const lagging = lacking.filter(([member, { wasSkipped }]) => !wasSkipped && !fleet.failing.has(member));
  const behind = [...lagging.map(([member]) => member), ...fleet.behindOutside];
  // A manual rollback refuses to spread a canary instead (see guard.ts).
  const down = routes.value === "taken-back" && fleet.isAutomatic
    ? unselectedDownHosts(history, routes.main)
    : [];
  if (behind.length + down.length === 0) return { retains: true, offered };
  const why = behind.length > 0
    ? `${listNames(behind)} would then deploy it immediately`
    : `it may not be meant for ${listNames(down)}`;
  return { ...NONE, warning: `${quoted({ ...fleet.main, files: "" })} will not be retained, because ${why}` };
}

/** The hosts that would get a version meant for others, either in the rollback or by catching up afterwards. */
export function leftOutBy(history: DeploymentHistory, routes: Routes, { retains }: Retention): LeftOut[] {
  const retained = retains && routes.value === "taken-back" ? routes.main : undefined;
  return leftOutHosts(history, routes.destinations, retained);
}

/**
 * A retained value that is rolled back must be replaced. A value that already has the main version must be renewed if
 * anything else was deployed after it. Otherwise, a host that returns with the bad version would not catch up.
 */
function isDue(history: DeploymentHistory, routes: Routes, fleet: FleetState): boolean {
  if (routes.value !== "main") return routes.value === "taken-back";
  if (routes.destinations.size > 0) return true;
  const { value, hosts } = history;
  // A value finds its files through a host that has run it, or that is offered it. Without one, renewing would lose them.
  const mayHaveHolder = history.hasOtherTargets ||
    hosts.values().some(({ member, takesFiles, hasRetained, wasSkipped }) =>
      takesFiles && (fleet.current.has(member) || hasRetained && wasSkipped)
    );
  if ((fleet.main.files || value!.files) !== "" && !mayHaveHolder) return false;
  const heard = everyoneIn(history).flatMap((member) => member.heard).map(({ stamp }) => stamp);
  const later = [...fleet.lastStamps, ...heard].filter((stamp) => stamp > value!.revision.stamp);
  // A rollback plans again before it retains, and must not take its own runs for a reason to drop the renewal.
  const isIdle = !fleet.hasStarted && !fleet.isAutomatic && fleet.failing.size === 0;
  return later.length > 0 && !(isIdle && wasOnlyRepeated(history, later));
}

/**
 * True if the records show that every deployment since the retained value had the value's own version, as a restart
 * does.
 * @param stamps the later deployments that members know of. One without a record could have had any version.
 */
function wasOnlyRepeated(history: DeploymentHistory, stamps: readonly number[]): boolean {
  const { value } = history;
  const records = everyoneIn(history).flatMap(({ heard, runs, releases }) => [
    ...heard,
    ...[...runs, ...releases].map((each) => ({ ...each, stamp: each.revision?.stamp ?? 0 })),
  ]).filter(({ stamp }) => stamp > value!.revision.stamp);
  const recorded = new Set(records.map(({ stamp }) => stamp));
  return stamps.every((stamp) => recorded.has(stamp)) &&
    records.every(({ version, files }) => version === value!.version && (!files || files === value!.files));
}
