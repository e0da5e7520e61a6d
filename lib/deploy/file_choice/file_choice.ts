/**
 * Chooses the files of a rollout, gives them their origins, and refuses if the live targets show that a host would get
 * a change that was not meant for it. The choice is made when the rollout is planned, so that the transfer can start,
 * and again when its turn comes.
 */
import type { Revision } from "../../retained/revision.ts";
import type { CommandUpload } from "../file_sets/command_upload.ts";
import {
  type Candidate,
  chooseSet,
  type HostFiles,
  ownSetOf,
  reuseGrants,
  ungrantedFiles,
  unmeantFiles,
} from "../file_sets/file_rule.ts";
import { contentsOf } from "../file_sets/origin_finder.ts";
import { reusableSets } from "../file_sets/set_policy.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { askHistory } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { type Grant, namesIn, type Origins } from "../model/origins.ts";
import type { Settings } from "../model/request.ts";
import { versionText } from "../model/run_text.ts";
import { KeepFilesResolver } from "./keep_files_resolver.ts";
import { exceptionsOf, scopeOf, withChanges } from "./new_origins.ts";
import { checkChanges, differentSetsText, unmeantRetention } from "./refusals.ts";
import { TargetFiles } from "./target_files.ts";

export class FileChoice {
  readonly #leader: LeaderContext;
  readonly #kept: KeepFilesResolver | undefined;
  /** True if the command names no files, and so reuses a set of its payload. */
  readonly #reuses: boolean;

  /** @param upload the files that the client supplied, possibly none. Used only with `-keep-files`. */
  constructor(
    leader: LeaderContext,
    { keepFiles, files }: Settings,
    upload?: CommandUpload,
    keepFrom?: string,
  ) {
    this.#leader = leader;
    this.#kept = keepFiles ? new KeepFilesResolver(upload!, keepFrom) : undefined;
    this.#reuses = !keepFiles && files === "";
  }

  /** @throws {Error} if the rollout is refused, unless a running rollout may yet change the targets' files. */
  async atStart(fleet: Fleet, settings: Settings, isDryRun: boolean): Promise<Settings> {
    const targets = await this.#ask(fleet, settings);
    if (targets === undefined) return settings;
    try {
      return await this.#choose(fleet, settings, targets, undefined);
    } catch (error) {
      if (isDryRun || !this.#leader.leases.running.some(({ name }) => name === settings.name)) throw error;
      // Until the choice is clear, no target receives another target's files.
      return await this.#kept?.withoutBase(settings) ?? settings;
    }
  }

  /**
   * Makes the final choice. Call this while holding the lease.
   * @param turn the revision of the rollout's request, and a stamp that is newer than every run so far.
   * @throws {Error} if the rollout is refused.
   */
  async atTurn(fleet: Fleet, settings: Settings, turn: Turn): Promise<Settings> {
    const targets = await this.#ask(fleet, settings);
    return targets === undefined ? settings : await this.#choose(fleet, settings, targets, turn);
  }

  /** The targets that may refuse the files of the final choice. Without a common set, a host needs one of its own. */
  async refusers(fleet: Fleet, settings: Settings): Promise<string[]> {
    const { version, files, origins, meant } = settings;
    const { hosts = [] } = await this.#ask(fleet, settings) ?? {};
    return hosts.filter((host) =>
      origins ? unmeantFiles(host, { version, files, origins }, meant).length > 0 : !ownSetOf(host, version)
    ).map(({ member }) => member);
  }

  /** @returns undefined if there is nothing to choose. */
  async #ask(fleet: Fleet, settings: Settings): Promise<TargetFiles | undefined> {
    const { members, facts } = fleet;
    if (!members.targets.some((member) => this.#kept || facts.get(member)!.takesFiles)) return undefined;
    return await TargetFiles.of(this.#leader, await askHistory(this.#leader, fleet, settings, members));
  }

  async #choose(
    fleet: Fleet,
    asked: Settings,
    targets: TargetFiles,
    turn: Turn | undefined,
  ): Promise<Settings> {
    const { origins: _origins, meant: _meant, someSet: _someSet, retentionObstacle: _obstacle, ...bare } =
      asked;
    const { history, hosts } = targets;
    const { dropped = [], namedFiles } = bare;
    const names = [...namedFiles, ...dropped];
    const named: Grant = { kind: "named", names, stamp: 0 };
    const kept = await this.#kept?.choose(this.#leader, fleet, bare, targets, turn?.requested);
    const reused = this.#reuses ? await reuseSets(this.#leader, bare, targets, named) : undefined;
    if (reused?.length === 0) return { ...bare, files: "" };
    if (reused !== undefined && reused.length > 1) {
      const retentionObstacle = "the hosts have different files, and only one set can be retained";
      return { ...bare, files: "", someSet: reused[0]!.files, meant: [named], retentionObstacle };
    }

    const settings = kept?.settings ?? (reused ? { ...bare, files: reused[0]!.files } : bare);
    const inherited = reused?.[0] ?? await this.#describeNew(settings, targets, kept?.base);
    const next = { ...inherited, origins: withChanges(inherited, names, targets, turn?.stamp ?? 0) };
    const isMeant = (member: string) =>
      history.selected!.has(member) || ungrantedFiles(member, next.origins).length === 0;
    const scope = {
      ...scopeOf(settings, history),
      ...settings.retain && history.selected && exceptionsOf(history, isMeant),
    };
    // The exceptions also concern the files that are kept.
    const unnamed: Grant[] = scope.except
      ? [{ kind: "restored", names: namesIn(next.origins), stamp: 0 }]
      : [];
    const own = [...kept?.edits ?? [named], ...reused ? reuseGrants(next) : unnamed].map((grant) => ({
      ...grant,
      ...scope,
    }));
    const meant = [...own, ...kept?.grants ?? []];
    checkChanges(
      settings,
      targets,
      hosts.map((host) => ({ host, next, files: unmeantFiles(host, next, meant) })),
    );
    const isRetained = settings.retain || settings.retainsByDefault && history.value !== undefined;
    const unmeant = isRetained ? await unmeantRetention(targets, next, meant) : undefined;
    if (unmeant !== undefined && settings.retain) throw new Error(unmeant.refusal);
    return {
      ...settings,
      origins: next.origins,
      meant,
      ...unmeant && { retentionObstacle: unmeant.obstacle },
    };
  }

  async #describeNew(
    { name, version, files }: Settings,
    targets: TargetFiles,
    base?: Origins,
  ): Promise<Candidate> {
    const list = await this.#leader.files.listOf(name, { version, files, holder: "" });
    if (list === undefined) {
      throw new Error("The agent cannot read the files that it was sent. Check its disk");
    }
    return { version, files, origins: targets.complete(contentsOf(list), base ? [base] : []) };
  }
}

interface Turn {
  readonly requested: Revision;
  readonly stamp: number;
}

/**
 * Lets each target choose among the payload's sets.
 * @returns the distinct choices. If there is not exactly one, each host makes its choice again when it runs.
 * @throws {Error} if the only sets were rolled back, or if a choice would be refused.
 */
async function reuseSets(
  { files: { search } }: LeaderContext,
  settings: Settings,
  targets: TargetFiles,
  named: Grant,
): Promise<Candidate[]> {
  const { name, version, dropped = [] } = settings;
  const { hosts, history: { value } } = targets;
  const known = await search.knownSets(name, version);
  const sets = reusableSets(known, [value?.files, ...hosts.map((host) => ownSetOf(host, version))]);
  if (sets.length === 0 && known.some(({ isWhole }) => isWhole)) {
    const label = versionText({ version });
    throw new Error(
      `The files of ${label} are not reused, because they were rolled back. Send them again with -file`,
    );
  }
  const described = sets.map(({ id, origins }) =>
    targets.describe({ version, files: id, holder: "" }, origins)
  );
  const candidates = (await Promise.all(described)).filter((each) => each !== undefined);
  if (candidates.length === 0) return [];
  const choose = (host: HostFiles) => chooseSet(host, candidates, value?.files)!;
  const all = hosts.map((host) => ({ host, next: choose(host) }));
  const withFiles = all.filter(({ host }) => host.present);
  // A new host goes along with the others, if they agree.
  const choices = new Set(withFiles.map(({ next }) => next)).size === 1 ? withFiles : all;
  const distinct = [...new Set(choices.map(({ next }) => next))];
  const stays = dropped.find((file) => distinct.some(({ origins }) => namesIn(origins).includes(file)));
  if (stays !== undefined) {
    throw new Error(`To remove ${stays} from ${versionText({ version })}, add -keep-files`);
  }
  checkChanges(
    settings,
    targets,
    choices.map(({ host, next }) => ({
      host,
      next,
      files: unmeantFiles(host, next, [named, ...reuseGrants(next)]),
    })),
  );
  if (distinct.length > 1 && settings.retain) throw new Error(differentSetsText(settings, targets, choices));
  return distinct;
}
