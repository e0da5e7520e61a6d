/** Builds the plan for a manual or automatic rollback, using the decision logic in lib/deploy/rollback. */
import { ageAt } from "../../base/wall_time.ts";
import { versionIn } from "../../retained/entry.ts";
import type { Origin, RollbackPlan, RolloutPlan } from "../model/progress.ts";
import type { RollbackMark } from "../model/release.ts";
import { markOf, type Settings } from "../model/request.ts";
import type { Revision } from "../../retained/revision.ts";
import {
  groupByVersion,
  identityOf,
  isCompatible,
  labelOf,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { presentVersions } from "../rollback/alternatives.ts";
import { checkDestinations } from "../rollback/guard.ts";
import { type DeploymentHistory, lastRunOf, releasesOf } from "../rollback/history.ts";
import { knownVersions } from "../rollback/named_version.ts";
import { decideRetention, leftOutBy } from "../rollback/retention.ts";
import { brokenByRollback, routesOf } from "../rollback/routes.ts";
import { rollbackWarnings } from "../rollback/warnings.ts";
import { changedFiles } from "./changed_files.ts";
import { Fleet } from "../fleet/fleet.ts";
import { askHistory, payloadOf } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { RollbackAdvice } from "./rollback_advice.ts";
import { rollbackChoices, unrestoredText } from "./rollback_secrets.ts";
import { fleetStateOf } from "./rollback_facts.ts";

/**
 * Adds the rollback details to a plan: which targets roll back, to which versions, and whether a version is retained.
 * @param until the rollback's revision, or undefined before its first turn.
 */
export async function planRollback(
  leader: LeaderContext,
  fleet: Fleet,
  settings: Settings,
  plan: RolloutPlan,
  until: Revision | undefined,
): Promise<RolloutPlan> {
  const history = await askHistory(leader, fleet, settings);
  const mark = markOf(settings, until);
  const routes = routesOf(history, mark);
  const { isAutomatic = false, undoesRotation = false } = settings;

  const facts = { fleet, history };
  const state = fleetStateOf(facts, identityOf(settings), isAutomatic);
  const retention = decideRetention(history, routes, { ...state, hasStarted: until !== undefined });
  if (!undoesRotation) {
    checkDestinations(history, mark, routes, leftOutBy(history, routes, retention), isAutomatic);
  }
  const choices = rollbackChoices(facts, await fleet.inquiry?.secrets(settings.secrets), routes);
  const secrets = new Map(
    choices.flatMap(({ member, changed }) => changed.length > 0 ? [[member, changed]] : []),
  );
  // A host whose version stays reruns it only to give up a secret that this rollback undoes, or if it failed to.
  const rerun = [...settings.secrets ? routes.staying : []].filter(([name, { version }]) => {
    const last = lastRunOf(history.hosts.get(name)!);
    return (undoesRotation || last?.version === version) &&
      (secrets.has(name) || last?.intent === "rollback" && last.state !== "ok");
  });
  const destinations = new Map([...routes.destinations, ...rerun]);
  const unrestored = unrestoredText(choices, settings);
  if (unrestored && undoesRotation && destinations.size === 0) throw new Error(unrestored);
  const { retains, offered, warning } = retention;
  const targets = [...history.hosts.keys()];
  const isAtWork = (name: string) =>
    lastRunOf(history.hosts.get(name)!)?.state === "running" || fleet.facts.get(name)!.hasSurvivor;
  const running = new Set([...destinations.keys(), ...routes.stranded, ...offered]);
  const staying = targets.filter((name) => !running.has(name));
  const ofVersions = await changedFiles(leader, facts, routes);
  const ofSecrets = [...destinations.keys()].flatMap((name) => secrets.get(name) ?? []);
  const changed = [...new Set([...ofVersions, ...ofSecrets])].sort();
  const broken = brokenByRollback(history, mark, routes);
  const isDone = running.size === 0 && !retains && !isAutomatic && !undoesRotation;
  const advice = isDone && await new RollbackAdvice(leader, settings, facts).afterAutoRollback(mark);
  // Groups with different files roll back one at a time, and only the last command can tell what stays retained.
  const isLastGroup = fleet.members.outside.every((name) =>
    history.value?.version !== settings.version && fleet.facts.get(name)!.good?.version === settings.version
  );
  const wayBack: RollbackPlan = {
    ...await describeRoutes(leader, history, settings, mark, destinations),
    ...undoesRotation && { isRotation: true, from: rotationOrigins(leader, settings) },
    retains,
    ...changed.length > 0 && { changedFiles: changed },
    running: [...destinations.keys()].filter(isAtWork),
    ...running.size === 0 && { present: presentVersions(history) },
    ...advice && { advice },
    ...routes.stranded.length > 0 && { stranded: routes.stranded },
    ...broken.length > 0 && { broken },
    ...routes.value === "taken-back" && !retains && isLastGroup && { keepsBadValue: true },
  };
  return {
    ...withoutUnanswered(plan, targets),
    failing: [...new Set([...state.failing, ...routes.stranded])],
    // The plan lists the hosts that it skips as `current`.
    current: staying,
    outside: [...staying.filter((name) => state.current.has(name)), ...fleet.members.outside],
    ...routes.forgotten.length > 0 && { forgotten: routes.forgotten },
    warnings: [
      ...plan.warnings,
      ...rollbackWarnings(history, mark, routes),
      ...[unrestored, warning].filter((text) => text !== undefined),
    ],
    wayBack,
  };
}

/** The newest send of each secret that a rollback undoes. */
function rotationOrigins({ cluster: { clock } }: LeaderContext, { secrets }: Settings): Origin[] {
  const oldestFirst = secrets!.sends.toSorted((a, b) => a.stamp - b.stamp);
  const newest = new Map(oldestFirst.map((send) => [send.file, send]));
  const wallMs = clock.wallMs();
  return Array.from(
    newest,
    ([file, { by, from, atMs }]) => ({ version: file, by, from, ageMs: ageAt(wallMs, atMs) }),
  );
}

/** Moves the targets that did not report their records to the plan's `silent` list. */
function withoutUnanswered(plan: RolloutPlan, targets: readonly string[]): RolloutPlan {
  const answered = new Set(targets);
  return {
    ...plan,
    targets,
    silent: [...plan.silent, ...plan.targets.filter((name) => !answered.has(name))],
  };
}

/** Describes the versions for the client, and adds the payloads for hosts that don't return to the main version. */
async function describeRoutes(
  leader: LeaderContext,
  history: DeploymentHistory,
  settings: Settings,
  mark: RollbackMark,
  destinations: ReadonlyMap<string, VersionIdentity>,
): Promise<Omit<RollbackPlan, "retains" | "running">> {
  const main = identityOf(settings);
  const releases = releasesOf(history);
  const known = [...knownVersions(history), ...mark.versions];
  const runs = [...history.hosts.values()].flatMap((host) => host.runs);
  const originOf = (identity: VersionIdentity): Origin => {
    const isOne = (each: { readonly version?: string }) => isCompatible(identityOf(each), identity);
    const { by = "", from = "", ageMs = 0 } = releases.findLast(isOne) ?? runs.find(isOne) ?? {};
    return { version: labelOf(identity, known), by, from, ageMs };
  };
  const differing = [...destinations].filter(([member, { version, files }]) =>
    version !== main.version || files !== main.files && history.hosts.get(member)!.takesFiles
  );
  const others = await Promise.all(Array.from(groupByVersion(differing), async (group) => {
    const payload = await payloadOf(leader, history, group);
    return { ...group, payload, label: labelOf(group, known) };
  }));
  return {
    from: mark.versions.toReversed().map(originOf),
    to: { ...versionIn(settings), version: labelOf(main, known) },
    ...others.length > 0 && { others },
  };
}
