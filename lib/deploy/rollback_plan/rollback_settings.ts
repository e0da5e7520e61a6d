/**
 * Determines which releases a rollback undoes and which version it restores. If that is ambiguous, the user is shown
 * the running versions and a suggested command.
 */
import { errorText } from "../../base/error_text.ts";
import { listNames } from "../../base/human_text.ts";
import { lastRotation, sendsOfReleases, sendsSince, undoneOn } from "../rollback/undone_sends.ts";
import type { RolloutPlan } from "../model/progress.ts";
import {
  isRotation,
  type RollbackRequest,
  type Settings,
  settingsOf,
  withMark,
  withoutForwardOptions,
} from "../model/request.ts";
import type { Revision } from "../../retained/revision.ts";
import { identityOf } from "../model/version_identity.ts";
import { checkDestinations, checkRoutes } from "../rollback/guard.ts";
import { everyoneIn, Refusal, runningReleases } from "../rollback/history.ts";
import { routesOf } from "../rollback/routes.ts";
import { markLastRelease, markOwnRelease, markReleasesAfter } from "../rollback/scope.ts";
import { payloadOf } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { RollbackAdvice } from "./rollback_advice.ts";
import { askForRollback, type RollbackFacts } from "./rollback_facts.ts";
import { checkKeptSecrets } from "./rollback_secrets.ts";

/** What a rollback has stopped. `silent` has the members that did not confirm. */
export interface Stopped {
  readonly hasStopped: boolean;
  readonly releases: readonly Revision[];
  readonly silent: readonly string[];
}

/**
 * Stops this event's rollouts that include any of these targets, or all of its rollouts if `targets` is undefined.
 * @param stamp the newest stamp that the rollback knows.
 * @returns undefined in a dry run.
 */
export type StopOthers = (
  targets: readonly string[] | undefined,
  stamp: number,
) => Promise<Stopped | undefined>;

/**
 * Plans a rollback for `serf rollback`.
 * @param plan builds the plan from the settings.
 * @throws {Error} if the rollback is ambiguous or unsafe.
 */
export async function planRequestedRollback<Planned>(
  leader: LeaderContext,
  request: RollbackRequest,
  stop: StopOthers,
  plan: (settings: Settings) => Promise<Planned>,
): Promise<Planned> {
  const settings = withoutForwardOptions(settingsOf({ ...request, payload: null }));
  const { facts, hasStopped } = await stopOthers(leader, settings, stop, request.version === undefined);
  try {
    return await plan(await rollbackSettings(leader, facts, settings, request.version));
  } catch (cause) {
    const stopped = hasStopped ? ["The rollout in progress was stopped"] : [];
    const advice = cause instanceof Refusal
      ? [await new RollbackAdvice(leader, settings, facts).afterRefusal(cause, request.version)]
      : [];
    throw new Error([errorText(cause), ...stopped, ...advice].join(". "), { cause });
  }
}

/**
 * Stops the rollouts that share a target with a rollback, and returns the facts afterwards.
 * @param isPlain true if the user named no version.
 * @throws {Error} if the rollback may be meant for a rollout that it could not stop, and that has no record yet.
 */
async function stopOthers(
  leader: LeaderContext,
  settings: Settings,
  stop: StopOthers,
  isPlain: boolean,
): Promise<{ facts: RollbackFacts; hasStopped: boolean }> {
  const before = await askForRollback(leader, settings);
  const { selected } = before.history;
  const told = before.fleet.facts.values();
  const stamps = told.flatMap(({ lastStamp = 0, releaseStamp = 0 }) => [lastStamp, releaseStamp]);
  const stopped = await stop(selected && [...selected], stamps.reduce((a, b) => Math.max(a, b), 0));
  const starting = everyoneIn(before.history).flatMap(({ member, isStarting }) => isStarting ? member : []);
  if (stopped === undefined || !stopped.hasStopped && starting.length === 0) {
    return { facts: before, hasStopped: false };
  }
  const unstopped = starting.filter((member) => stopped.silent.includes(member));
  if (isPlain && unstopped.length > 0) {
    throw new Error(
      `A rollout is starting on ${listNames(unstopped)}, which did not answer the request to stop it. ` +
        "No host was changed. Repeat the rollback, or name the version to restore",
    );
  }
  const facts = await askForRollback(leader, settings);
  const history = { ...facts.history, stopped: [...runningReleases(before.history), ...stopped.releases] };
  return { facts: { ...facts, history }, hasStopped: stopped.hasStopped };
}

/**
 * Plans a rollback for `-auto-rollback`, which acts only on the hosts that its rollout selected.
 * @param revision the failed release's revision.
 * @throws {Error} if the rollback is ambiguous or unsafe.
 */
export async function planAutoRollback<Planned>(
  leader: LeaderContext,
  forward: Settings,
  { targets, down, silent, isRepeat }: RolloutPlan,
  revision: Revision,
  plan: (settings: Settings) => Promise<Planned>,
): Promise<Planned> {
  const own = keepingHosts(withoutForwardOptions(forward), [...targets, ...down, ...silent]);
  const settings = { ...own, keepFiles: false, isAutomatic: true };
  const facts = await askForRollback(leader, settings);
  try {
    const failed = { revision, isRotation: isRotation(forward) };
    return await plan(await rollbackSettings(leader, facts, settings, undefined, failed));
  } catch (cause) {
    if (!(cause instanceof Refusal) || isRepeat) throw cause;
    const advice = await new RollbackAdvice(leader, settings, facts).afterRefusal(cause);
    throw new Error(`${cause.message}. ${advice}`, { cause });
  }
}

/**
 * Completes a rollback's settings with the releases and sends to undo, and the version that most hosts return to.
 * @param word the version as the user typed it.
 * @param failed the rollout that `-auto-rollback` undoes.
 * @throws {Refusal} if the rollback is ambiguous or unsafe.
 */
async function rollbackSettings(
  leader: LeaderContext,
  facts: RollbackFacts,
  settings: Settings,
  word: string | undefined,
  failed?: { readonly revision: Revision; readonly isRotation: boolean },
): Promise<Settings> {
  const { history, fleet: { inquiry, members } } = facts;
  const isAutomatic = failed !== undefined;
  const secrets = await inquiry?.secrets();
  const rotation = secrets && word === undefined && failed?.isRotation !== false
    ? lastRotation(history, secrets, isAutomatic)
    : [];
  const undoesRotation = rotation.length > 0;
  if (undoesRotation && settings.keepFiles) {
    const files = listNames([...new Set(rotation.map(({ file }) => file))]);
    throw new Refusal(`The last rollout changed only ${files}, so -keep-files leaves nothing to roll back`);
  }
  const mark = undoesRotation
    ? { versions: [] }
    : failed
    ? markOwnRelease(history, identityOf(settings), failed.revision)
    : word === undefined
    ? markLastRelease(history)
    : markReleasesAfter(history, word);
  const routes = routesOf(history, mark);
  if (!undoesRotation) checkRoutes(history, mark, routes, isAutomatic);
  const payload = await payloadOf(leader, history, routes.main);
  const back = withMark({ ...keepingHosts(settings, history.selected ?? []), ...routes.main, payload }, mark);
  if (secrets === undefined) return back;
  if (settings.keepFiles || word !== undefined && word === mark.to!.version) {
    // The refusals suggest commands for these destinations, so those must be safe.
    checkDestinations(history, mark, routes, [], isAutomatic);
    await checkKeptSecrets(leader, facts, secrets, back, routes);
    return back;
  }
  const sends = undoesRotation
    ? rotation
    : mark.to
    ? sendsSince(history, secrets, mark.to)
    : sendsOfReleases(history, secrets, mark);
  if (sends.length === 0) return back;
  const to = await inquiry!.selectorFor(settings, members.selected);
  const withFilter = await inquiry!.secrets(undefined, to);
  const undone = sends.map((send) => undoneOn(withFilter, send, to, members.omitsUnlisted));
  return { ...back, ...undoesRotation && { undoesRotation }, secrets: { sends: undone, uploaded: [] } };
}

/** Keeps these members selected, so that the rollback still includes them if a handler changes their tags. */
function keepingHosts(settings: Settings, members: Iterable<string>): Settings {
  return Object.keys(settings.filterTags).length === 0 ? settings : { ...settings, alsoNodes: [...members] };
}
