/** Turns the decisions of the folder `rollback` into the settings and the plan of a rollback. */
import { Capability, capabilityOf } from "../model/capability.ts";
import { versionIn } from "../model/entry.ts";
import type { Origin, RolloutPlan, WayBack } from "../model/progress.ts";
import type { TakeBack } from "../model/release.ts";
import { markOf, type Settings, withMark } from "../model/request.ts";
import type { Revision } from "../model/revision.ts";
import {
  identityKey,
  identityOf,
  isCompatible,
  labelField,
  labelOf,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { type ClusterHistory, quoted, releasesOf } from "../rollback/history.ts";
import { decideRetention } from "../rollback/retention.ts";
import { fallbacksOf, routesOf } from "../rollback/routes.ts";
import { knownVersions, takeBackOwn } from "../rollback/take_back.ts";
import { changedFiles } from "./file_plan.ts";
import { Fleet } from "./fleet.ts";
import { askHistory, payloadOf } from "./histories.ts";
import type { LeaderContext } from "./leader_context.ts";
import { behindOutside, findMembers, type SelectedMembers } from "./member_selection.ts";

/** Asks all members for their records. @throws {Error} if the selection has no target. */
export async function askForRollback(leader: LeaderContext, settings: Settings): Promise<ClusterHistory> {
  const fleet = new Fleet(leader.cluster, settings);
  const members = await findMembers(leader.cluster, fleet, settings, true);
  if (members.targets.length > 0) return await askHistory(leader, fleet, settings, members);
  throw new Error(
    members.warnings[0] ??
      `No selected member that answers has a handler for 'user:${settings.name}'. Check the name, and 'serf members'`,
  );
}

/**
 * Completes the settings of a rollback with what it takes back, and with the version that most hosts go to.
 * @throws {Error} in doubt.
 */
export async function rollbackSettings(
  leader: LeaderContext,
  settings: Settings,
  history: ClusterHistory,
  mark: TakeBack,
): Promise<Settings> {
  const { main } = routesOf(history, mark);
  return withMark({ ...settings, ...main, payload: await payloadOf(leader, history, main) }, mark);
}

/** Finds where `-auto-rollback` would go, or says why it cannot. */
export async function chooseFallback(
  leader: LeaderContext,
  fleet: Fleet,
  settings: Settings,
  members: SelectedMembers,
): Promise<{ readonly fallback?: RolloutPlan["fallback"]; readonly warning?: string }> {
  const history = await askHistory(leader, fleet, settings, members);
  const [main, ...others] = fallbacksOf(history, takeBackOwn(history, identityOf(settings)));
  const cannot = (why: string) => ({ warning: `-auto-rollback will do nothing, because ${why}` });
  if (main === undefined) return cannot("no target has had an earlier version");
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

/**
 * Adds to a plan which targets go back, where they go, and whether the rollback retains.
 * @param until the revision of the rollback; undefined before its first turn.
 */
export async function planWayBack(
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
  const main = identityOf(settings);
  const targets = [...history.hosts.keys()];
  const lastState = (name: string) => history.hosts.get(name)!.runs.findLast((run) => !run.wasCurrent)?.state;
  const failing = targets.filter((name) => fleet.facts.get(name)!.isFailing || lastState(name) !== "ok");
  const hasMain = (name: string) => fleet.facts.get(name)!.current === main.version;
  const { retains, offered, warning } = decideRetention(history, routes, {
    main,
    failing: new Set(failing),
    current: new Set(targets.filter(hasMain)),
    behindOutside: behindOutside(fleet, members, main.version),
    lastStamps: Array.from(fleet.facts.values(), ({ lastStamp = 0 }) => lastStamp),
  });
  const running = new Set([...routes.destinations.keys(), ...routes.stranded, ...offered]);
  const staying = targets.filter((name) => !running.has(name));
  const changed = await changedFiles(leader.cluster, settings.name, routes.destinations, fleet.facts);
  const wayBack: WayBack = {
    ...await describeRoutes(leader, history, settings, mark, routes.destinations),
    retains,
    ...changed.length > 0 && { changedFiles: changed },
    running: [...routes.destinations.keys()].filter((name) => lastState(name) === "running"),
    ...routes.stranded.length > 0 && { stranded: routes.stranded },
    ...routes.value === "taken-back" && !retains && !history.hasOtherTargets && { keepsBadValue: true },
  };
  return {
    ...withoutUnanswered(plan, fleet, targets),
    failing: [...new Set([...failing, ...routes.stranded])],
    // The plan lists the hosts that it skips as `current`.
    current: staying,
    outside: [...staying.filter(hasMain), ...members.outside],
    ...routes.forgotten.length > 0 && { forgotten: routes.forgotten },
    warnings: [...plan.warnings, ...warning ? [warning] : []],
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
  history: ClusterHistory,
  settings: Settings,
  mark: TakeBack,
  destinations: ReadonlyMap<string, VersionIdentity>,
): Promise<Omit<WayBack, "retains" | "running">> {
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
