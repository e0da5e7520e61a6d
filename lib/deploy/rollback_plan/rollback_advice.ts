/** Tells the user how to continue when a rollback is refused or has nothing to do. */
import { attempt } from "../../base/attempt.ts";
import { listNames } from "../../base/human_text.ts";
import { rollbackToCommand } from "../model/advised_command.ts";
import type { RollbackMark } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { presentText } from "../model/run_text.ts";
import { identityKey, labelOf, meantBy, type VersionIdentity } from "../model/version_identity.ts";
import {
  earlierVersions,
  isKnownToWork,
  movesBystander,
  presentVersions,
  whereWorkedText,
} from "../rollback/alternatives.ts";
import { FilesGone, goneFilesAdvice } from "../rollback/gone_files.ts";
import { checkRoutes } from "../rollback/guard.ts";
import { quoted, undoneBy } from "../rollback/history.ts";
import { knownVersions } from "../rollback/named_version.ts";
import { rollbacksOf } from "../rollback/outcomes.ts";
import { decideRetention, leftOutBy } from "../rollback/retention.ts";
import { type Routes, routesOf } from "../rollback/routes.ts";
import { markReleasesAfter } from "../rollback/scope.ts";
import { changedFiles } from "./changed_files.ts";
import { payloadOf } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { fleetStateOf, type RollbackFacts } from "./rollback_facts.ts";
import { unlistedChanges } from "./rollback_secrets.ts";

/** The maximum number of earlier versions to ask the members about. */
const ASKED_MAX = 4;
const LISTED_MAX = 8;

interface Suggestion {
  /** The version, as the user would type it. */
  readonly word: string;
  readonly routes: Routes;
}

export class RollbackAdvice {
  readonly #leader: LeaderContext;
  readonly #settings: Settings;
  readonly #facts: RollbackFacts;
  /** File search results, cached by version because each search queries all members. */
  readonly #searches = new Map<string, Promise<boolean>>();

  constructor(leader: LeaderContext, settings: Settings, facts: RollbackFacts) {
    this.#leader = leader;
    this.#settings = settings;
    this.#facts = facts;
  }

  /**
   * Builds the text that follows a refusal: what is running now, and a command to paste if there is a safe one.
   * @param named the version that the user typed.
   */
  async afterRefusal(refusal: Error, named?: string): Promise<string> {
    const { history } = this.#facts;
    const cause = refusal instanceof FilesGone ? [goneFilesAdvice(history, refusal.version)] : [];
    const state = [...cause, presentText(presentVersions(history))].join(". ");
    const earlier = earlierVersions(history);
    const meant = earlier.filter((each) => each.version === named || meantBy(named ?? "", [each]).length > 0);
    const tried = meant.length > 0 ? meant : earlier;
    const found = await this.#firstPossible(tried);
    // Don't try an even older version to avoid moving a bystander, because that would skip a good version.
    const isSafe = found !== undefined && (meant.length > 0 || !movesBystander(history, found.routes));
    const command = isSafe ? await this.#commandText(found) : undefined;
    if (history.unanswered.length > 0) {
      const unknown = `No answer from ${listNames(history.unanswered)}, so the version there is unknown`;
      return `${state}. ${unknown}. ${command ?? "Repeat the rollback later"}`;
    }
    if (command !== undefined) return `${state}. ${command}`;
    if (tried.length === 0) {
      return `${state}. No earlier version is known to work. Deploy a working version with 'serf rollout'`;
    }
    return [
      state,
      `Earlier versions: ${whereWorkedText(history, tried.slice(0, LISTED_MAX))}`,
      ...(await this.#lostFilesTexts(tried.slice(0, ASKED_MAX))).filter((text) =>
        !refusal.message.includes(text) && !cause.includes(text)
      ),
      "Serf cannot suggest one for all these hosts, so choose the hosts and the version yourself",
    ].join(". ");
  }

  /**
   * Gives advice for a rollback that has nothing to do. If `-auto-rollback` already undid the last release, the user
   * probably wants to roll back the version that all hosts are running now.
   */
  async afterAutoRollback(mark: RollbackMark): Promise<string | undefined> {
    const { history } = this.#facts;
    const last = undoneBy(history, mark).at(-1);
    const wasAutomatic = last && rollbacksOf(history, last).some(({ kind }) => kind === "auto-rollback");
    if (!wasAutomatic || mark.to !== undefined || presentVersions(history).length !== 1) return undefined;
    const found = await this.#firstPossible(earlierVersions(history));
    return found && await this.#commandText(found);
  }

  /** The first of these versions that is safe to restore, and whose payload and files still exist. */
  async #firstPossible(versions: readonly VersionIdentity[]): Promise<Suggestion | undefined> {
    const { history } = this.#facts;
    const known = knownVersions(history);
    const safe = versions.values().flatMap((version) => {
      const word = labelOf(version, known);
      const routes = attempt(() => this.#safeRoutesTo(word));
      return routes ? [{ word, routes }] : [];
    });
    for (const suggestion of safe.take(ASKED_MAX)) {
      const { main } = suggestion.routes;
      const payload = await payloadOf(this.#leader, history, main).catch(() => undefined);
      if (payload !== undefined && await this.#hasFilesOf(main)) return suggestion;
    }
    return undefined;
  }

  /**
   * People paste a suggestion without a second thought, so it must be as safe as a rollback without a version.
   * @throws {Refusal} if the rollback would be refused.
   */
  #safeRoutesTo(word: string): Routes | undefined {
    const { history } = this.#facts;
    const mark = markReleasesAfter(history, word);
    const routes = routesOf(history, mark);
    checkRoutes(history, mark, routes, false);
    const retention = decideRetention(history, routes, fleetStateOf(this.#facts, routes.main, false));
    // A host that is down may be back by the time that the user pastes the command.
    const returning = history.absent.map((member) => [member, routes.main] as const);
    const destinations = new Map([...returning, ...routes.destinations]);
    const leftOut = leftOutBy(history, { ...routes, destinations }, retention);
    return leftOut.length === 0 && isKnownToWork(history, routes) ? routes : undefined;
  }

  async #commandText({ word, routes }: Suggestion): Promise<string> {
    const { name, alsoNodes } = this.#settings;
    // The hosts' tags may have changed since the command selected them.
    const selection = alsoNodes ? { filterNodes: alsoNodes, filterTags: {} } : this.#settings;
    const { fleet } = this.#facts;
    const version = quoted({ version: word, files: "" });
    // Without a `secrets` key, only the ID restores several files. Otherwise, an ID must not also restore the secrets.
    const isWhole = (await unlistedChanges(this.#leader, this.#facts, routes)).length > 1;
    const isSigned = fleet.facts.values().some(({ needsSignature }) => needsSignature);
    const hasSecrets = this.#leader.files.secrets.log.has(name);
    const needsId = isWhole || isSigned && hasSecrets;
    const flags = !needsId && hasSecrets && word !== routes.main.version ? ["-keep-files"] : [];
    const operand = needsId ? `${routes.main.version}@${routes.main.files}` : word;
    const command = rollbackToCommand(name, selection, operand, flags);
    const changed = (await changedFiles(this.#leader, this.#facts, routes)).join(", ");
    const effect = changed && `Restoring ${version} would change these files: ${changed}. `;
    const secrets = needsId && hasSecrets ? " with the secrets that it last had" : "";
    return `${effect}To go to ${version}${secrets}, run: ${command}`;
  }

  async #lostFilesTexts(versions: readonly VersionIdentity[]): Promise<string[]> {
    const found = await Promise.all(versions.map((version) => this.#hasFilesOf(version)));
    const lost = versions.filter((_, index) => !found[index]);
    const advice = new Set(lost.map((version) => goneFilesAdvice(this.#facts.history, version)));
    return lost.length === 0
      ? []
      : [`No live member has the files of ${listNames(lost.map(quoted))}`, ...advice];
  }

  async #hasFilesOf(version: VersionIdentity): Promise<boolean> {
    if (version.files === "") return true;
    const key = identityKey(version);
    const search = this.#searches.get(key) ??
      this.#leader.files.search.hasWhole(this.#settings.name, version);
    this.#searches.set(key, search);
    return await search;
  }
}
