/**
 * Chooses the files of a rollout's version, by the rules in files.md:
 *
 * 1. The files that the command names are the version. `-keep-files` adds the targets' other files.
 * 2. If it names only secrets, `serf.sig` or nothing, a known payload gets its build that hosts run, or else its newest.
 *
 * If that is unclear, the rollout is refused (refusal D).
 */
import { ENV_FILE, SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { listNames } from "../../base/human_text.ts";
import { contentOf, type FileList } from "../../transfer/file_list.ts";
import type { KnownSet } from "../file_sets/calls.ts";
import type { Base, CommandUpload } from "../file_sets/command_upload.ts";
import { type Build, buildsOf, runningWith } from "../file_sets/set_policy.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { fileFlags, filesText } from "../model/advised_command.ts";
import type { PastRun } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { versionText } from "../model/run_text.ts";
import { identityOf, type VersionGroup } from "../model/version_identity.ts";
import { endedReleases, groupsText, type MemberHistory, quoted } from "../rollback/history.ts";
import { hasNotBegun } from "../rollback/outcomes.ts";
import { type Command, commandWith, namesVersion, onlyOn } from "./command.ts";

export interface ChosenVersion {
  readonly settings: Pick<Settings, "files" | "someSet" | "hasNoFiles" | "kept" | "retentionObstacle">;
  /** The names of its files, without the secrets and the signature. */
  readonly names: readonly string[];
  /** The IDs of the sets that already are this version. */
  readonly ids: readonly string[];
  /** True if rule 2 applied. */
  readonly isPromotion: boolean;
}

/** A version, and the targets that have it. */
type Present = Base & VersionGroup;

export class VersionChoice {
  readonly #leader: LeaderContext;
  readonly #command: Command;
  readonly #upload: CommandUpload | undefined;
  readonly #secrets: ReadonlySet<string>;

  constructor(leader: LeaderContext, command: Command, upload: CommandUpload | undefined) {
    this.#leader = leader;
    this.#command = command;
    this.#upload = upload;
    this.#secrets = command.inquiry.files;
  }

  /** @throws {Error} if the version is unclear. */
  async choose(): Promise<ChosenVersion> {
    const { settings: { name, version, keepFiles, namedFiles }, dropped } = this.#command;
    const isNamed = namesVersion(this.#command) || dropped.length > 0;
    const known = isNamed && !keepFiles ? [] : await this.#leader.files.search.knownSets(name, version);
    if (!isNamed && known.length > 0) return await this.#promote(known);
    const reusesFiles = keepFiles || !isNamed && namedFiles.length > 0;
    if (reusesFiles && this.#buildsOf(known).length === 0) this.#checkLostBuild();
    if (keepFiles) return await this.#keep(known);
    // Each host looks for the files again when it runs, and fails if nobody has them.
    const isUnknown = namedFiles.length + dropped.length === 0 && !await this.#hasOnlySecrets();
    return isUnknown
      ? { settings: { files: "" }, names: [], ids: [], isPromotion: false }
      : await this.#replace();
  }

  async #promote(known: readonly KnownSet[]): Promise<ChosenVersion> {
    const { settings, takers, named } = this.#command;
    const { version, keepFiles } = settings;
    const builds = this.#buildsOf(known);
    const [first, second] = builds;
    if (first === undefined) {
      const label = versionText(settings);
      throw new Error(
        known.some(({ isWhole }) => isWhole)
          ? `The files of ${label} are not reused, because they were rolled back. Send them again with -file`
          : `No live member has the files of ${label}. Start a host that has them, or roll out with -file`,
      );
    }
    this.#checkHalfDone(builds);
    if (named.length > 0) {
      const bases = builds.map((build) => this.#presentOf(build));
      return { ...await this.#keepFrom(bases, () => this.#severalBuildsText(builds)), isPromotion: true };
    }
    const ids = builds.flatMap((build) => build.ids);
    const names = this.#codeIn(namesIn(first.set));
    const files = first.set.id;
    const keptNames = namesIn(first.set).filter((file) => !this.#secrets.has(file));
    const kept = keepFiles && { kept: { from: files && labelOf({ version, files }), names: keptNames } };
    const isShared = ids.length === 1 || takers.some(({ runs }) => !runningWith(runs, version));
    if (second !== undefined && (isShared || settings.retain)) {
      throw new Error(this.#severalBuildsText(builds));
    }
    const obstacle = second &&
      { retentionObstacle: "the hosts have different files, and only one set can be retained" };
    const chosen = isShared
      ? { files, ...files === "" && { hasNoFiles: true } }
      : { files: "", someSet: files, ...obstacle };
    return { settings: { ...chosen, ...kept }, names, ids, isPromotion: true };
  }

  /**
   * If a target failed to leave a build that another one still runs, the user may mean either build. No command is
   * suggested, because keeping each host's build could pair it with the other build's secret.
   */
  #checkHalfDone(builds: readonly Build[]): void {
    const { settings, takers } = this.#command;
    const buildOf = (run: PastRun | undefined) => builds.find(({ ids }) => ids.includes(run?.files ?? ""));
    const failed = takers.filter((host) => {
      const present = presentRunOf(host);
      const left = present?.version === settings.version ? buildOf(present) : undefined;
      return left !== undefined && left !== buildOf(runningWith(host.runs, settings.version));
    });
    if (failed.length === 0 || builds.length === 1) return;
    const hosts = listNames(failed.map(({ member }) => member));
    const label = versionText(settings);
    const where = groupsText(builds.map((build) => this.#presentOf(build)));
    throw new Error(
      `A rollback or catch-up failed on ${hosts}, so hosts run several builds of ${label}: ${where}. ` +
        "Send all the files that you mean with -file, or finish the rollback first",
    );
  }

  /** Without `-keep-files`, a file that a target has must be named. Renaming a version's only file is fine. */
  async #replace(): Promise<ChosenVersion> {
    const { settings, named, dropped } = this.#command;
    const present = await Promise.all(
      this.#presentVersions().map(async (base) => ({ base, names: await this.#namesOf(base) })),
    );
    const code = this.#codeIn(named);
    const isRenamed = code.length === 1 && present.every(({ names }) => names.length <= 1);
    const lacks = (names: readonly string[]) =>
      names.filter((file) => !named.includes(file) && !dropped.includes(file));
    const losers = isRenamed ? [] : present.filter(({ names }) => lacks(names).length > 0);
    this.#checkDropped(present.flatMap(({ names }) => names));
    if (losers.length === 0) return await this.#make(undefined);
    const files = [...new Set(losers.flatMap(({ names }) => lacks(names)))].sort();
    const them = files.length === 1 ? "it" : "them";
    const hosts = listNames(losers.flatMap(({ base }) => base.members));
    // A secret alone under a new payload is more likely a mistyped payload than a version without files.
    const removal = code.length === 0 && settings.namedFiles.includes(ENV_FILE)
      ? "For a new version, send all its files"
      : `To remove ${them}, add ${fileFlags(files, []).join(" ")}`;
    throw new Error(
      `This rollout lacks the ${filesText(files)}, which ${hosts} would lose. ` +
        `To keep ${them}, run \`${commandWith(this.#command, { keepFiles: true })}\`. ${removal}`,
    );
  }

  /** The kept files must be the same on the targets, and in the payload's build on other hosts. */
  async #keep(known: readonly KnownSet[]): Promise<ChosenVersion> {
    const present = this.#presentVersions();
    const isHere = present.some(({ version }) => version === this.#command.settings.version);
    const earlier = isHere ? [] : this.#buildsOf(known).map((build) => this.#presentOf(build));
    // After a failure, the user may mean the files of either version.
    const failed = this.#presentVersions(({ runs }) =>
      runs.slice(-1).find((run) => run.state !== "ok" && !run.isTakenBack)
    )
      .filter(({ files }) => present.every((base) => base.files !== files));
    const bases = [...present, ...earlier];
    return await this.#keepFrom(
      bases.length > 0 ? bases : this.#versionsElsewhere(),
      (files) => this.#differentFilesText(files, [...present, ...failed], earlier),
      failed,
    );
  }

  /** A payload's build may be down, rolled back or never installed. Older files must still not get its label. */
  #checkLostBuild(): void {
    const { settings, history, named, dropped } = this.#command;
    const releases = endedReleases(history);
    // Its build may have kept files from earlier releases that have not reached the targets either.
    const present = new Set(this.#presentVersions().map(({ version }) => version));
    const since = releases.findLastIndex(({ version }) => present.has(version));
    const last = releases.findLastIndex(({ version }) => version === settings.version);
    const sent = releases.filter((each, index) =>
      each.version === settings.version || index > since && index < last && !hasNotBegun(history, each)
    ).flatMap(({ namedFiles = [] }) => namedFiles);
    const files = this.#codeIn(sent).filter((file) => ![...named, ...dropped].includes(file));
    if (files.length === 0) return;
    throw new Error(
      `${versionText(settings)} had its own ${filesText(files)}, which no live host runs. ` +
        "Send all its files with -file",
    );
  }

  /** @param failed versions that may lack a kept file, but must not have another copy of it. */
  async #keepFrom(
    bases: readonly Present[],
    refusalOf: (files: string[]) => string,
    failed: readonly Present[] = [],
  ): Promise<ChosenVersion> {
    const { settings, named, dropped } = this.#command;
    const lists = await Promise.all([...bases, ...failed].map((base) => this.#listOf(base)));
    const all = lists.flatMap((list) => list ? namesIn(list) : []);
    this.#checkDropped(all);
    const kept = this.#codeIn(all).filter((file) => !named.includes(file) && !dropped.includes(file));
    const differing = kept.filter((file) => {
      const contents = lists.map((list) => list && contentOf(list, file));
      return new Set(contents.filter((content, i) => i < bases.length || content !== undefined)).size > 1;
    });
    if (differing.length > 0) throw new Error(refusalOf(differing.sort()));
    if (bases.length === 0 && settings.namedFiles.length === 0) {
      throw new Error("The targets have no version to keep files from. Pass the files with -file");
    }
    const [base, list] = [bases[0], lists[0]];
    const files = list?.files.filter(({ name }) => kept.includes(name)) ?? [];
    const chosen = await this.#make(files.length > 0 ? { ...list!, files } : undefined);
    if (files.length > 0) await this.#upload!.relay(settings.name, base!);
    const from = base?.files ? labelOf(base) : "";
    return { ...chosen, settings: { ...chosen.settings, kept: { from, names: kept } } };
  }

  /** Makes a set of the named files and those of `base`. */
  async #make(base: FileList | undefined): Promise<ChosenVersion> {
    const { settings: { name, version }, named } = this.#command;
    if (named.length === 0 && base === undefined) {
      return { settings: { files: "", hasNoFiles: true }, names: [], ids: [""], isPromotion: false };
    }
    const set = await this.#upload!.makeVersion(name, version, named, base);
    return {
      settings: { files: set.id },
      names: this.#codeIn(namesIn(set)),
      ids: [set.id],
      isPromotion: false,
    };
  }

  /** A mistyped name would leave the file in place. Repeating a drop is fine. */
  #checkDropped(present: readonly string[]): void {
    const { settings, dropped, inquiry } = this.#command;
    const names = new Set([...present, ...inquiry.hosts.flatMap(({ fileNames }) => fileNames)]);
    const unknown = dropped.find((file) => file !== SIGNATURE_FILE && !names.has(file));
    if (unknown === undefined) return;
    const others = present.length === 0 ? "" : ` The targets have the ${filesText([...new Set(present)])}.`;
    const command = commandWith(this.#command, {
      dropped: settings.dropped!.filter((file) => file !== unknown),
    });
    throw new Error(
      `-drop=${unknown} names a file that no host has.${others} Correct the name, or run: ${command}`,
    );
  }

  #severalBuildsText(builds: readonly Build[]): string {
    const { settings, takers } = this.#command;
    const preferred = builds.toSorted((a, b) => Number(a.isTakenBack) - Number(b.isTakenBack));
    const running = preferred.map((build) => this.#presentOf(build));
    const lacking = takers.flatMap(({ member, runs }) => runningWith(runs, settings.version) ? [] : member);
    const newest = running[0]!;
    const problem = `Hosts run several builds of ${versionText(settings)}: ${groupsText(running)}. ` +
      "Send the one that you mean with -file";
    const refusal = (advice: string, changes: Partial<Settings>) =>
      `${problem}, or ${advice}: ${commandWith(this.#command, changes)}`;
    if (lacking.length > 0) {
      // The command selects a host that has the build. That must not give the secret to one that the user left out.
      const hasSecret = [...settings.namedFiles, ...settings.dropped ?? []].some((file) =>
        this.#secrets.has(file)
      );
      if (hasSecret && newest.members.length === 0) return problem;
      const members = [this.#runnerOf(preferred[0]!) ?? [], lacking].flat();
      return refusal(`give ${quoted(newest)} to the hosts that have none`, onlyOn(settings, members));
    }
    if (settings.retain) return refusal("keep them all and retain none", { retain: false });
    return refusal("send one command to each group, as in", onlyOn(settings, newest.members));
  }

  #differentFilesText(
    files: readonly string[],
    present: readonly Present[],
    earlier: readonly Present[],
  ): string {
    const { settings } = this.#command;
    const differ = `-keep-files cannot keep the ${filesText(files)}, because`;
    const send = `Send ${files.length === 1 ? "it" : "them"} with -file`;
    if (earlier.length > 0) {
      const promotion = commandWith(this.#command, { namedFiles: [], dropped: [], retain: false });
      return `${differ} ${quoted(earlier[0]!)} has other contents than the targets. ${send}, ` +
        `or promote that build first: ${promotion} && ${commandWith(this.#command, {})}`;
    }
    const where = groupsText(present);
    // Under a new payload, each later group would be compared with the first group's build.
    const groups = present.filter(({ version }) => version === settings.version);
    const members = present.flatMap((base) => base.members);
    const commands =
      groups.length === present.length && present.length <= 8 && new Set(members).size === members.length
        ? `, or send one command to each group: ${
          present.map(({ members }) => commandWith(this.#command, onlyOn(settings, members))).join(" && ")
        }`
        : "";
    return `${differ} the hosts have different copies${where && `: ${where}`}. ${send}${commands}`;
  }

  #buildsOf(known: readonly KnownSet[]): Build[] {
    const { settings: { version }, takers, history: { value }, meansLastRun } = this.#command;
    const own = takers.flatMap(({ runs }) => runningWith(meansLastRun ? runs.slice(-1) : runs, version) ?? [])
      .map(({ files = "" }) => files);
    return buildsOf(known, own, value?.files);
  }

  #presentOf({ set, ids }: Build): Present {
    const { settings: { version }, takers } = this.#command;
    const isRunner = ({ runs }: MemberHistory) => ids.includes(runningWith(runs, version)?.files ?? "-");
    const members = takers.filter(isRunner).map(({ member }) => member);
    return { version, files: set.id, holder: members[0] ?? "", members };
  }

  /** A host that runs a build, preferably a target. */
  #runnerOf(build: Build): string | undefined {
    const { settings: { version }, inquiry } = this.#command;
    const others = [...inquiry.answers].filter(([, { host }]) => {
      const runs = host?.runs.map((run) => ({ ...run, state: run.isOk ? "ok" : "failed" } as const));
      const run = runningWith(runs ?? [], version);
      return run !== undefined && build.ids.includes(run.files);
    });
    // These runs don't tell a failed rollback from a failed rollout, so a host that works is the safer example.
    const other = others.find(([, { host }]) => host!.runs.at(-1)!.isOk) ?? others[0];
    return this.#presentOf(build).members[0] ?? other?.[0];
  }

  /** The distinct versions that last worked on the targets, or else that they last ran. */
  #presentVersions(runOf = presentRunOf): Present[] {
    const runs = this.#command.takers.flatMap((host) => {
      const run = runOf(host);
      return run?.version === undefined
        ? []
        : { ...identityOf(run), member: host.member, build: run.build ?? run.files };
    });
    return Array.from(Map.groupBy(runs, ({ version, build }) => `${build} ${version}`).values(), (same) => ({
      ...identityOf(same[0]!),
      holder: same[0]!.member,
      members: same.map(({ member }) => member),
    }));
  }

  /** New hosts keep the files of the retained version, or else those of the other hosts. */
  #versionsElsewhere(): Present[] {
    const { history: { value }, inquiry } = this.#command;
    if (value?.files) return [{ ...identityOf(value), holder: "", members: [] }];
    const runs = [...inquiry.answers].flatMap(([holder, { host }]) => {
      const run = host?.runs.findLast(({ isOk }) => isOk);
      return run?.files ? [[run.files, { ...identityOf(run), holder, members: [] }] as const] : [];
    });
    return [...new Map(runs).values()];
  }

  /** True if the event has secrets, and no target has any other file. */
  async #hasOnlySecrets(): Promise<boolean> {
    const present = this.#presentVersions();
    const hasSecrets = this.#leader.files.secrets.log.has(this.#command.settings.name);
    if (present.length === 0 || !hasSecrets) return false;
    return (await Promise.all(present.map((base) => this.#namesOf(base)))).flat().length === 0;
  }

  async #namesOf({ version, files: id, holder }: Base): Promise<string[]> {
    const set = id &&
      await this.#leader.files.search.byId({ name: this.#command.settings.name, version, id }, holder);
    return set ? this.#codeIn(namesIn(set)) : [];
  }

  /** @returns undefined for a version without files. @throws {Error} if no live member has them. */
  async #listOf(base: Base): Promise<FileList | undefined> {
    const list = base.files && await this.#leader.files.listOf(this.#command.settings.name, base);
    if (list !== undefined) return list || undefined;
    const advice = "Pass all files with -file, and omit -keep-files";
    throw new Error(`The files of ${labelOf(base)} cannot be kept: no live member has them. ${advice}`);
  }

  #codeIn(names: readonly string[]): string[] {
    return [...new Set(names)].filter((name) => name !== SIGNATURE_FILE && !this.#secrets.has(name));
  }
}

function namesIn({ files }: { readonly files: readonly { readonly name: string }[] }): string[] {
  return files.map(({ name }) => name);
}

export function presentRunOf({ runs }: MemberHistory): PastRun | undefined {
  return runs.findLast(({ state }) => state === "ok") ?? runs.at(-1);
}

function labelOf({ version, files }: Pick<Base, "version" | "files">): string {
  return version === "" ? files : `${version}@${files}`;
}
