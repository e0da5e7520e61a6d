/**
 * Splits a rollout's files into a version and secrets, and refuses what is unclear. The choice is made when the rollout
 * is planned, so that the transfer can start, and again when its turn comes.
 */
import { ENV_FILE } from "../../app_contract/file_names.ts";
import type { CommandUpload } from "../file_sets/command_upload.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { askHistory } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { checkRetainable } from "../fleet/member_selection.ts";
import { changesGoodVersion, type PastRun } from "../model/release.ts";
import { hasSelection, type Settings } from "../model/request.ts";
import { awaitedText, sendingCommand } from "../model/secret_text.ts";
import { DROPPED, type SecretCopy } from "../model/sends.ts";
import { groupByVersion, identityOf } from "../model/version_identity.ts";
import { groupsText, lastRunOf, quoted } from "../rollback/history.ts";
import { hasMissedRollback, keyIn, type Secrets, selects } from "../secrets/choice.ts";
import { type Draft, editsOf, isRepeat, sendsOf, sharedWith } from "../secrets/new_sends.ts";
import { type Command, namesVersion } from "./command.ts";
import { checkGroups, checkPayload, checkPromotion, checkUnlisted } from "./refusals.ts";
import { VersionChoice } from "./version_choice.ts";

/** The stamp of a rollout's request, and a stamp that is newer than every run and send so far. */
export interface Turn {
  readonly requested: number;
  readonly stamp: number;
}

/** Until the rollout has its turn, its sends only have to be newer than all others. */
const PLANNED: Turn = { requested: Number.MAX_SAFE_INTEGER, stamp: Number.MAX_SAFE_INTEGER };

export class FileChoice {
  readonly #leader: LeaderContext;
  readonly #upload: CommandUpload | undefined;
  readonly #keepFrom: string;
  #asked: Settings;
  /** For `serf app env`: the content that the command has edited. */
  #edited: string | undefined = undefined;

  /** @param upload the files that the client supplied, possibly none. @param keepFrom see `RolloutRequest`. */
  constructor(leader: LeaderContext, asked: Settings, upload?: CommandUpload, keepFrom = "") {
    this.#leader = leader;
    this.#asked = asked;
    this.#upload = upload;
    this.#keepFrom = asked.keepFiles ? keepFrom : "";
  }

  /**
   * An edit by `serf app env` is for the hosts that share this host's `.env`. Call this first.
   * @returns the settings with that selection.
   */
  async select(): Promise<Settings> {
    const { name, namedFiles } = this.#asked;
    if (this.#keepFrom === "" || !namedFiles.includes(ENV_FILE)) return this.#asked;
    const secrets = await (await this.#leader.files.secrets.inquiry(name).askAll()).secrets();
    const { hosts } = this.#sharedWith(secrets);
    return this.#asked = { ...this.#asked, filterNodes: hosts.length < secrets.hosts.size ? hosts : [] };
  }

  /** @throws {Error} if the rollout is refused, unless a running rollout may yet change the targets' files. */
  async atStart(fleet: Fleet, isDryRun: boolean): Promise<Settings> {
    try {
      return await this.#choose(fleet, PLANNED);
    } catch (error) {
      if (isDryRun || !this.#leader.leases.isRollingOut(this.#asked.name)) throw error;
      return this.#asked;
    }
  }

  /** Makes the final choice. Call this while holding the lease. @throws {Error} if the rollout is refused. */
  async atTurn(fleet: Fleet, turn: () => Turn): Promise<Settings> {
    await fleet.askSecrets(this.#leader.files.secrets);
    return await this.#choose(fleet, turn());
  }

  async #choose(fleet: Fleet, turn: Turn): Promise<Settings> {
    const { members, facts, inquiry } = fleet;
    const settings = this.#asked;
    if (inquiry === undefined) return settings;
    const history = await askHistory(this.#leader, fleet, settings);
    const { version, namedFiles, dropped = [], keepFiles } = settings;
    // The other refusals suggest the user's command, so its flags must be acceptable.
    if (history.value?.version !== version) checkRetainable(fleet, settings);
    const secretNames = inquiry.files;
    const command: Command = {
      settings,
      history,
      inquiry,
      takers: [...history.hosts.values()].filter(({ takesFiles }) => takesFiles)
        .map((host) => ({ ...host, runs: host.runs.filter(({ wasCurrent }) => !wasCurrent) })),
      named: namedFiles.filter((file) => !secretNames.has(file)),
      dropped: dropped.filter((file) => !secretNames.has(file)),
      meansLastRun: this.#keepFrom !== "",
    };
    const uploaded: SecretCopy[] = [];
    for (const file of namedFiles) {
      if (secretNames.has(file)) uploaded.push(await this.#upload!.makeSecret(file));
    }
    const removed = dropped.filter((file) => secretNames.has(file));
    const sent = [...uploaded, ...removed.map((file) => ({ file, key: DROPPED }))];
    const { cluster: { clock, self }, files: { secrets: { log } } } = this.#leader;
    const to = sent.length === 0 ? {} : await inquiry.selectorFor(settings, members.selected);
    const secrets = await inquiry.secrets(undefined, to);
    const common = {
      to,
      ...turn,
      rank: turn.stamp,
      ...namesVersion(command) && { cameWith: version },
      by: settings.by,
      from: self,
      atMs: Math.round(clock.wallMs()),
      undone: [],
    };
    const drafts = sent.flatMap(({ file, key }): Draft[] => {
      const draft = { ...common, file, key };
      if (this.#edited !== undefined) return this.#editsOf(secrets, draft);
      const mergesGroups = checkGroups(command, secrets, draft);
      return !mergesGroups && isRepeat(secrets, draft) ? [] : [draft];
    });
    if (command.meansLastRun) this.#checkRunning(command);
    else if (sent.length > 0) checkPayload(command);
    const chosen = await new VersionChoice(this.#leader, command, this.#upload).choose();
    if (chosen.isPromotion && !keepFiles) checkPromotion(command, secrets);
    checkUnlisted(command, chosen);
    if (drafts.length > 0 && log.isFull) {
      throw new Error(
        "This agent has recorded too many sends of secrets. Select the hosts with -tag instead of -node",
      );
    }
    const changesVersion = command.takers.some(({ member, runs }) =>
      runs.length > 0 &&
      changesGoodVersion({ version, files: chosen.settings.files }, facts.get(member)!.good, true)
    ) || command.takers.every(({ runs }) => runs.length === 0);
    // The version is retained already, and renewing it would return other hosts to it.
    const isRetained = hasSelection(settings) && history.value?.version === version &&
      chosen.ids.includes(history.value.files);
    return {
      ...settings,
      ...chosen.settings,
      ...keepFiles && { kept: this.#keptBy(command, secrets, chosen.settings.kept, uploaded) },
      ...isRetained && settings.retain && { retain: false, isRetainedAlready: true },
      ...sent.length > 0 && { secrets: { sends: sendsOf(secrets, drafts, changesVersion), uploaded } },
    };
  }

  /** The edited copy takes the place of each send that gives hosts this content, so other groups keep theirs. */
  #editsOf(secrets: Secrets, draft: Draft): Draft[] {
    const { sends, hosts } = this.#sharedWith(secrets);
    // Hosts that were never sent a `.env` get one by the command's own selector. It replaces no send, so it overrules none.
    const hasAll = hosts.every((member) => sends.some(({ to }) => selects(to, secrets.hosts.get(member)!)));
    return [...editsOf(secrets, sends, draft), ...hasAll ? [] : [{ ...draft, rank: 0 }]];
  }

  /** @throws {Error} if this host has missed a secret, or if the secret has changed since the first call. */
  #sharedWith(secrets: Secrets): NonNullable<ReturnType<typeof sharedWith>> {
    const { self } = this.#leader.cluster;
    const editor = secrets.hosts.get(self);
    if (!editor?.runs.length) {
      throw new Error(`This agent's host has no version of ${this.#asked.name}. Use another host`);
    }
    const key = keyIn(editor.runs.at(-1), ENV_FILE);
    const shared = sharedWith(secrets, editor);
    if ((this.#edited ??= key) !== key) {
      throw new Error(
        `${ENV_FILE} has changed while this command was waiting. Check the variables, and repeat it`,
      );
    }
    if (shared !== undefined) return shared;
    if (hasMissedRollback(secrets, editor, ENV_FILE)) {
      throw new Error(
        `This host has missed a change of ${ENV_FILE}, because a rollback of its version did not reach it. ` +
          "Finish the rollback or, if there has been a rollout since, repeat the last rollout",
      );
    }
    const { awaited } = secrets.choose(editor);
    const command = sendingCommand(this.#asked.name, this.#asked, awaited, [self]);
    throw new Error(
      awaited.length > 0
        ? `This host is waiting, because ${awaitedText(awaited, "it", command)}`
        : `This host has missed a change of ${ENV_FILE}, so an edit of its copy would undo that. ` +
          `Update it first, and then repeat the command: ${command}`,
    );
  }

  /** `serf app` rolls out only the version that is running. @throws {Error} if a target runs another one. */
  #checkRunning({ settings: { version }, takers }: Command): void {
    const runs = takers.flatMap((host) =>
      lastRunOf(host) ? { ...lastRunOf(host)!, member: host.member } : []
    );
    const expected = runs.find((run) => run.version === version && run.files === this.#keepFrom);
    if (expected === undefined) {
      const label = quoted({ version, files: this.#keepFrom });
      throw new Error(`${label} is no longer the current version. Check 'serf deployed', then try again`);
    }
    const hasSameFiles = ({ files, build }: PastRun) =>
      files === expected.files || build !== undefined && build === expected.build;
    if (runs.every((run) => run.version === version && hasSameFiles(run))) return;
    const where = groupsText(groupByVersion(runs.map((run) => [run.member, identityOf(run)])), 4);
    throw new Error(
      `The hosts have different versions: ${where}. Finish or roll back the last rollout, ` +
        `or send the edited file to each version's hosts with 'serf rollout -file=${ENV_FILE}' and -node`,
    );
  }

  /** Adds the targets' secrets to the kept files, and tells `serf app env` whether its upload is this host's copy. */
  #keptBy(
    { settings: { version, namedFiles, dropped = [] }, takers }: Command,
    secrets: Secrets,
    kept: Settings["kept"],
    [edit]: readonly SecretCopy[],
  ): NonNullable<Settings["kept"]> {
    const keyOn = (member: string, file: string) => keyIn(secrets.hosts.get(member)?.runs.at(-1), file);
    const others = secrets.files().filter((file) => ![...namedFiles, ...dropped].includes(file));
    const used = others.filter((file) => takers.some(({ member }) => keyOn(member, file) !== DROPPED));
    const names = [...used, ...kept?.names ?? []].sort();
    if (this.#keepFrom === "") return { from: kept?.from ?? "", names };
    return {
      from: `${version}@${this.#keepFrom}`,
      names,
      isUnchanged: edit === undefined || edit.key === keyOn(this.#leader.cluster.self, ENV_FILE),
      ...edit !== undefined && this.#sharedWith(secrets).isUnfinished && { isUnfinished: true },
    };
  }
}
