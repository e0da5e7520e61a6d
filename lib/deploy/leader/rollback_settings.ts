/**
 * Determines which releases a rollback undoes and which version it restores. If that is ambiguous, the user is shown
 * the running versions and a suggested command.
 */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { listNames } from "../../base/human_text.ts";
import { rollbackToCommand } from "../model/advised_command.ts";
import type { RolloutPlan } from "../model/progress.ts";
import type { RollbackMark } from "../model/release.ts";
import {
  type RollbackRequest,
  type Settings,
  settingsOf,
  withMark,
  withoutForwardOptions,
} from "../model/request.ts";
import type { Revision } from "../model/revision.ts";
import { presentText } from "../model/run_text.ts";
import { identityOf, labelOf, meantBy, type VersionIdentity } from "../model/version_identity.ts";
import {
  earlierVersions,
  movesBystander,
  presentVersions,
  suitsAllHosts,
  whereWorkedText,
} from "../rollback/alternatives.ts";
import { checkRoutes } from "../rollback/guard.ts";
import { type DeploymentHistory, quoted, Refusal, releasesOf } from "../rollback/history.ts";
import { routesOf } from "../rollback/routes.ts";
import { knownVersions, markLastRelease, markOwnRelease, markReleasesAfter } from "../rollback/scope.ts";
import { hasWholeSet } from "./file_plan.ts";
import { Fleet } from "./fleet.ts";
import { askHistory, payloadOf } from "./histories.ts";
import type { LeaderContext } from "./leader_context.ts";
import { findMembers } from "./member_selection.ts";

/** For its advice, a refusal asks the members about at most this many earlier versions. */
const ASKED_MAX = 4;
const LISTED_MAX = 8;

/**
 * Stops the roll-outs of the name that have one of these targets; undefined stands for all.
 * @returns true if it has stopped one.
 */
export type StopOthers = (targets: readonly string[] | undefined) => Promise<boolean>;

/** For `serf rollback`. @param plan makes the plan for the settings. @throws {Error} in doubt. */
export async function planRequestedRollback<Planned>(
  leader: LeaderContext,
  request: RollbackRequest,
  stop: StopOthers,
  plan: (settings: Settings) => Promise<Planned>,
): Promise<Planned> {
  const settings = withoutForwardOptions(settingsOf({ ...request, payload: null }));
  // The history comes first, because it tells which releases still run.
  const history = await askForRollback(leader, settings);
  const hasStopped = await stop(history.selected && [...history.selected]);
  try {
    const mark = request.version === undefined
      ? markLastRelease(history)
      : markReleasesAfter(history, request.version);
    return await plan(await rollbackSettings(leader, settings, history, mark));
  } catch (cause) {
    const stopped = hasStopped ? ["The running roll-out is stopped"] : [];
    const advice = cause instanceof Refusal
      ? [await adviceAfterRefusal(leader, settings, history, request.version)]
      : [];
    throw new Error([errorText(cause), ...stopped, ...advice].join(". "), { cause });
  }
}

/**
 * For `-auto-rollback`, which acts on the hosts of its own command.
 * @param revision that of the release that has failed.
 * @throws {Error} in doubt.
 */
export async function autoRollbackSettings(
  leader: LeaderContext,
  forward: Settings,
  { targets, down, silent, isRepeat }: RolloutPlan,
  revision: Revision,
): Promise<Settings> {
  const own = keepingHosts(withoutForwardOptions(forward), [...targets, ...down, ...silent]);
  const settings = { ...own, isAutomatic: true };
  const history = await askForRollback(leader, settings);
  try {
    return await rollbackSettings(
      leader,
      settings,
      history,
      markOwnRelease(history, identityOf(settings), revision),
    );
  } catch (cause) {
    if (!(cause instanceof Refusal) || isRepeat) throw cause;
    throw new Error(`${cause.message}. ${await adviceAfterRefusal(leader, settings, history)}`, { cause });
  }
}

/** Asks all members for their records. @throws {Error} if the selection has no target. */
async function askForRollback(leader: LeaderContext, settings: Settings): Promise<DeploymentHistory> {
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
 * @throws {Refusal} in doubt.
 */
async function rollbackSettings(
  leader: LeaderContext,
  settings: Settings,
  history: DeploymentHistory,
  mark: RollbackMark,
): Promise<Settings> {
  const routes = routesOf(history, mark);
  checkRoutes(history, mark, routes, settings.isAutomatic ?? false);
  const payload = await payloadOf(leader, history, routes.main);
  return withMark({ ...keepingHosts(settings, history.selected ?? []), ...routes.main, payload }, mark);
}

/** Keeps these members in the selection. A handler can change their tags, and a rollback must not lose them for that. */
function keepingHosts(settings: Settings, members: Iterable<string>): Settings {
  return Object.keys(settings.filterTags).length === 0 ? settings : { ...settings, alsoNodes: [...members] };
}

/**
 * The sentences that end a refusal: what runs now, and one command to paste if there is a safe one.
 * @param named the version that the user has typed.
 */
async function adviceAfterRefusal(
  leader: LeaderContext,
  settings: Settings,
  history: DeploymentHistory,
  named?: string,
): Promise<string> {
  const state = presentText(presentVersions(history));
  const earlier = earlierVersions(history);
  const meant = earlier.filter((each) => each.version === named || meantBy(named ?? "", [each]).length > 0);
  const tried = meant.length > 0 ? meant : earlier;
  const command = await wayOut(leader, settings, history, tried, meant.length > 0);
  if (history.unanswered.length > 0) {
    const unknown = `What runs on ${listNames(history.unanswered)} is unknown without an answer`;
    return `${state}. ${unknown}. ${command ?? "Repeat the rollback later"}`;
  }
  if (command !== undefined) return `${state}. ${command}`;
  if (tried.length === 0) {
    return `${state}. No earlier version is known to work. Roll out one with 'serf rollout'`;
  }
  return `${state}. Earlier versions: ${whereWorkedText(history, tried.slice(0, LISTED_MAX))}. ` +
    await lostFilesText(leader, settings, tried.slice(0, ASKED_MAX)) +
    "Serf cannot suggest one for all these hosts, so choose the hosts and the version yourself";
}

/** Returns a sentence that lists the versions whose files are no longer available, or "" if there are none. */
async function lostFilesText(
  leader: LeaderContext,
  settings: Settings,
  versions: readonly VersionIdentity[],
): Promise<string> {
  const found = await Promise.all(versions.map((version) => hasFilesOf(leader, settings, version)));
  const lost = versions.filter((_, index) => !found[index]).map(quoted);
  return lost.length === 0 ? "" : `No live member has the files of ${listNames(lost)}. `;
}

async function hasFilesOf(
  leader: LeaderContext,
  { name }: Settings,
  version: VersionIdentity,
): Promise<boolean> {
  return version.files === "" || await hasWholeSet(leader.files.search, name, version);
}

/**
 * Names the first of these versions for which a rollback would be accepted. People paste a suggestion without a second
 * thought, so it must be as safe as a rollback without a version.
 * @param isNamed true if the user has asked for them.
 */
async function wayOut(
  leader: LeaderContext,
  settings: Settings,
  history: DeploymentHistory,
  versions: readonly VersionIdentity[],
  isNamed: boolean,
): Promise<string | undefined> {
  const known = knownVersions(history, releasesOf(history));
  // The tags of a command can have changed since it has selected its hosts.
  const selection = settings.alsoNodes ? { filterNodes: settings.alsoNodes, filterTags: {} } : settings;
  const suitable = versions.values().flatMap((version) => {
    const word = labelOf(version, known);
    const mark = attempt(() => markReleasesAfter(history, word));
    const routes = mark && attempt(() => routesOf(history, mark));
    return routes && suitsAllHosts(history, routes) ? [{ word, mark, routes }] : [];
  });
  for (const { word, mark, routes } of suitable.take(ASKED_MAX)) {
    if (!await isAccepted(leader, settings, history, mark)) continue;
    // An even older version is no way around that, because it would pass over a good one.
    if (!isNamed && movesBystander(history, routes)) return undefined;
    return `To go to ${quoted({ version: word, files: "" })}, run: ${
      rollbackToCommand(settings.name, selection, word)
    }`;
  }
  return undefined;
}

async function isAccepted(
  leader: LeaderContext,
  settings: Settings,
  history: DeploymentHistory,
  mark: RollbackMark,
): Promise<boolean> {
  const back = await rollbackSettings(leader, settings, history, mark).catch(() => undefined);
  return back !== undefined && await hasFilesOf(leader, settings, mark.to!);
}
