/** Builds the plan for a manual or automatic rollback, using the decision logic in lib/deploy/rollback. */
import { listNames } from "../../base/human_text.ts";
import { Capability, capabilityOf } from "../model/capability.ts";
import { versionIn } from "../model/entry.ts";
import type { Origin, RollbackPlan, RolloutPlan } from "../model/progress.ts";
import type { RollbackMark } from "../model/release.ts";
import { markOf, type Settings } from "../model/request.ts";
import type { Revision } from "../model/revision.ts";
import {
  identityKey,
  identityOf,
  isCompatible,
  isSameIdentity,
  labelField,
  labelOf,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { presentVersions } from "../rollback/alternatives.ts";
import { checkDestinations, markedBadWarning } from "../rollback/guard.ts";
import { type DeploymentHistory, lastRunOf, quoted, releasesOf } from "../rollback/history.ts";
import { leftOutHosts } from "../rollback/left_out.ts";
import { decideRetention } from "../rollback/retention.ts";
import { brokenByRollback, fallbacksOf, routesOf } from "../rollback/routes.ts";
import { knownVersions, markOwnRelease } from "../rollback/scope.ts";
import { changedFiles } from "./file_plan.ts";
import { Fleet } from "./fleet.ts";
import { askHistory, payloadOf } from "./histories.ts";
import type { LeaderContext } from "./leader_context.ts";
import { behindOutside, type SelectedMembers } from "./member_selection.ts";

/** Finds where `-auto-rollback` would go, or says why it cannot. */
export async function chooseFallback(
  leader: LeaderContext,
  history: DeploymentHistory,
  settings: Settings,
): Promise<{ readonly fallback?: RolloutPlan["fallback"]; readonly warning?: string }> {
  const own = identityOf(settings);
  const fallbacks = fallbacksOf(history, markOwnRelease(history, own));
  const [main, ...others] = fallbacks.filter((version) => !isSameIdentity(version, own));
  const cannot = (why: string) => ({ warning: `-auto-rollback will do nothing, because ${why}` });
  if (main === undefined) return cannot(whyNoFallback(history, fallbacks.length > 0));
  const payload = await payloadOf(leader, history, main).catch(() => undefined);
  if (payload === undefined) return cannot(`no host has the payload of ${quoted(main)}`);
  const { version, files } = main;
  const all = [main, ...others, identityOf(settings)];
  const labels = others.map((other) => labelOf(other, all));
  return {
    fallback: {
      version,
      payload,
      ...files && { files },
      ...labelField(main, all),
      ...labels.length > 0 && { others: labels },
    },
  };
}

function whyNoFallback({ unanswered }: DeploymentHistory, haveOwnVersion: boolean): string {
  if (unanswered.length > 0) {
    return `the earlier version of ${listNames(unanswered)} is unknown without an answer`;
  }
  return haveOwnVersion
    ? "the targets that have a version have this one"
    : "no target has had an earlier version";
}

/**
 * Adds to a plan which targets go back, where they go, and whether the rollback retains.
 * @param until the revision of the rollback; undefined before its first turn.
 */
export async function planRollback(
  leader: LeaderContext,
  fleet: Fleet,
  settings: Settings,
  members: SelectedMembers,
  plan: RolloutPlan,
  until: Revision | undefined,
): Promise<RolloutPlan> {
  const history = await askHistory(leader, fleet, settings, members);
  const mark = markOf(settings, until);
  const routes = routesOf(history, mark);
  const { isAutomatic = false } = settings;

  const main = identityOf(settings);
  const targets = [...history.hosts.keys()];
  const lastState = (name: string) => lastRunOf(history.hosts.get(name)!)?.state;
  const failing = targets.filter((name) => fleet.facts.get(name)!.isFailing || lastState(name) !== "ok");
  const hasMain = (name: string) => fleet.facts.get(name)!.current === main.version;
  const { retains, offered, warning } = decideRetention(history, routes, {
    main,
    failing: new Set(failing),
    current: new Set(targets.filter(hasMain)),
    behindOutside: behindOutside(fleet, members, main.version),
    lastStamps: Array.from(fleet.facts.values(), ({ lastStamp = 0 }) => lastStamp),
    isAutomatic,
  });
  // Only now is it certain whether the rollback retains its version.
  const leftOut = leftOutHosts(
    history,
    routes.destinations,
    retains && routes.value === "taken-back" ? routes.main : undefined,
  );
  checkDestinations(history, mark, { ...routes, leftOut }, isAutomatic);
  const running = new Set([...routes.destinations.keys(), ...routes.stranded, ...offered]);
  const staying = targets.filter((name) => !running.has(name));
  const changed = await changedFiles(leader.cluster, settings.name, routes.destinations, fleet.facts);
  const broken = brokenByRollback(history, mark, routes);
  const wayBack: RollbackPlan = {
    ...await describeRoutes(leader, history, settings, mark, routes.destinations),
    retains,
    ...changed.length > 0 && { changedFiles: changed },
    running: [...routes.destinations.keys()].filter((name) => lastState(name) === "running"),
    ...running.size === 0 && { present: presentVersions(history) },
    ...routes.stranded.length > 0 && { stranded: routes.stranded },
    ...broken.length > 0 && { broken },
    ...routes.value === "taken-back" && !retains && !history.hasOtherTargets && { keepsBadValue: true },
  };
  return {
    ...withoutUnanswered(plan, fleet, targets),
    failing: [...new Set([...failing, ...routes.stranded])],
    // The plan lists the hosts that it skips as `current`.
    current: staying,
    outside: [...staying.filter(hasMain), ...members.outside],
    ...routes.forgotten.length > 0 && { forgotten: routes.forgotten },
    warnings: [...plan.warnings, markedBadWarning(history, mark, routes), warning].filter((text) =>
      text !== undefined
    ),
    wayBack,
  };
}

/** Moves the targets that have told no records to the members that cannot take part. */
function withoutUnanswered(plan: RolloutPlan, { facts }: Fleet, targets: readonly string[]): RolloutPlan {
  const answered = new Set(targets);
  const unanswered = plan.targets.filter((name) => !answered.has(name));
  const isOlder = (name: string) => capabilityOf(facts.get(name)!) < Capability.records;
  return {
    ...plan,
    targets,
    older: [...plan.older, ...unanswered.filter(isOlder)],
    silent: [...plan.silent, ...unanswered.filter((name) => !isOlder(name))],
  };
}

/** What the client shows of the versions, and what the hosts get that do not go to the version of the settings. */
async function describeRoutes(
  leader: LeaderContext,
  history: DeploymentHistory,
  settings: Settings,
  mark: RollbackMark,
  destinations: ReadonlyMap<string, VersionIdentity>,
): Promise<Omit<RollbackPlan, "retains" | "running">> {
  const main = identityOf(settings);
  const releases = releasesOf(history);
  const known = [...knownVersions(history, releases), ...mark.versions];
  const runs = [...history.hosts.values()].flatMap((host) => host.runs);
  const originOf = (identity: VersionIdentity): Origin => {
    const isOne = (each: { readonly version?: string }) => isCompatible(identityOf(each), identity);
    const { by = "", from = "", ageMs = 0 } = releases.findLast(isOne) ?? runs.find(isOne) ?? {};
    return { version: labelOf(identity, known), by, from, ageMs };
  };
  const differing = [...destinations].filter(([member, { version, files }]) =>
    version !== main.version || files !== main.files && history.hosts.get(member)!.takesFiles
  );
  const groups = Map.groupBy(differing, ([, identity]) => identityKey(identity)).values();
  const others = await Promise.all(Array.from(groups, async (same) => {
    const identity = same[0]![1];
    const payload = await payloadOf(leader, history, identity);
    return { ...identity, payload, label: labelOf(identity, known), members: same.map(([member]) => member) };
  }));
  return {
    from: mark.versions.toReversed().map(originOf),
    to: { ...versionIn(settings), version: labelOf(main, known) },
    ...others.length > 0 && { others },
  };
}
