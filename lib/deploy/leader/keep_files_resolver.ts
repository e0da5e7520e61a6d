/**
 * Implements `-keep-files`, which reuses files from an earlier version. This module chooses that version, called the
 * _base_. Files given on the command line override the files in the base.
 */
import { attempt } from "../../base/attempt.ts";
import { listNames } from "../../base/human_text.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base, CommandUpload } from "../file_sets/command_upload.ts";
import { type RetainedEntry, versionIn } from "../model/entry.ts";
import { goodVersionOf, type KnownRelease } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { originOf, type Revision } from "../model/revision.ts";
import { distinct, identityKey, identityOf, isSameIdentity } from "../model/version_identity.ts";
import { quoted, releasesOf } from "../rollback/history.ts";
import { Fleet } from "./fleet.ts";
import { foreignFilesText } from "./foreign_files.ts";
import { askHistory, askMember } from "./histories.ts";
import type { LeaderContext } from "./leader_context.ts";
import { findMembers } from "./member_selection.ts";
import {
  missingFilesText,
  otherFilesWarning,
  type PayloadFiles,
  payloadFilesOf,
  type UnfinishedChange,
  unfinishedChange,
  unfinishedChangeText,
  unnamedFiles,
} from "./payload_files.ts";

/** An error lists at most this many versions. */
const LISTED_MAX = 8;

interface BaseOptions {
  /** The good versions of the targets. */
  readonly candidates: readonly Base[];
  readonly own: PayloadFiles;
  /** Why the files of the candidates must not be kept, even if they all agree. See {@linkcode foreignFilesText}. */
  readonly refusal: string | undefined;
  /** See {@linkcode unfinishedChange}. */
  changeUndoneBy(base: Base): UnfinishedChange | undefined;
}

export class KeepFilesResolver {
  readonly #leader: LeaderContext;
  readonly #upload: CommandUpload;
  /**
   * True if the payload initially matched the base's, meaning that the command only changes files, such as a secret.
   */
  #namesBase = false;
  /** The base of the current file set, if any. */
  #base: Base | undefined = undefined;

  constructor(leader: LeaderContext, upload: CommandUpload) {
    this.#leader = leader;
    this.#upload = upload;
  }

  /**
   * Adds a provisional file set to the settings, so that the transfer can start before the rollout has its lease.
   * @throws {Error} if the base is ambiguous, unless a running rollout may be the cause.
   */
  async atStart(settings: Settings, isDryRun: boolean): Promise<Settings> {
    const options = await this.#options(settings, undefined);
    if (options === undefined) return settings;
    this.#namesBase = options.candidates.some(({ version }) => version === settings.version);
    const mayWait = !isDryRun && this.#leader.leases.running.some(({ name }) => name === settings.name);
    // While the base is ambiguous, use none, so that no target receives another target's files.
    const base = mayWait ? attempt(() => chooseBase(settings, options)) : chooseBase(settings, options);
    return await this.#withBase(settings, base, options.own);
  }

  /**
   * Makes the final choice of base. Call this while holding the lease.
   * @param requested the revision of the rollout's request.
   * @returns the same settings object if the base has not changed.
   * @throws {Error} if the base is ambiguous, or if the payload would bring back an earlier version.
   */
  async atTurn(settings: Settings, requested: Revision | undefined): Promise<Settings> {
    const options = await this.#options(settings, requested);
    if (options === undefined) throw new Error("No targets remain after the wait. Check 'serf members'");
    const [present, ...others] = distinct(options.candidates.map(({ version }) => ({ version, files: "" })));
    if (
      this.#namesBase && present !== undefined && others.length === 0 && present.version !== settings.version
    ) {
      const named = quoted({ version: settings.version, files: "" });
      throw new Error(
        `The targets changed from ${named} to ${
          quoted(present)
        } while this rollout was waiting. Run it again with the new version`,
      );
    }
    const base = chooseBase(settings, options);
    const isSame = isSameIdentity(identityOf(base ?? {}), identityOf(this.#base ?? {}));
    return isSame ? settings : await this.#withBase(settings, base, options.own);
  }

  /** Queries the members for possible bases. Returns undefined if there are no targets. */
  async #options(settings: Settings, requested: Revision | undefined): Promise<BaseOptions | undefined> {
    const { cluster } = this.#leader;
    const fleet = new Fleet(cluster, settings);
    const members = await findMembers(cluster, fleet, settings, false);
    if (members.targets.length === 0) return undefined;
    const history = await askHistory(this.#leader, fleet, settings, members);
    const earlier = releasesOf(history).filter(({ revision }) =>
      requested === undefined || isNewer(requested, revision)
    );
    const candidates = await this.#candidates(fleet, settings.name, members.targets);
    const [base] = candidates;
    const kept = base &&
      { base, names: await this.#keptNames(settings, base, earlier), retains: settings.retain };
    return {
      candidates,
      own: payloadFilesOf(history, earlier, settings.version, settings.namedFiles),
      refusal: kept && foreignFilesText(history, earlier, kept),
      changeUndoneBy: (base) => unfinishedChange(history, earlier, base, settings.namedFiles),
    };
  }

  async #keptNames(
    { name, namedFiles }: Settings,
    { version, files, holder }: Base,
    releases: readonly KnownRelease[],
  ): Promise<string[]> {
    if (files === "") return [];
    const set = await this.#leader.files.search.byId({ name, version, id: files }, holder);
    // A lost reply must not turn the check off, so assume that the base has every file that was ever sent.
    if (set === undefined) return unnamedFiles(releases, namedFiles);
    return set.files.map((file) => file.name).filter((file) => !namedFiles.includes(file));
  }

  async #withBase(
    { keptWarning: _, ...settings }: Settings,
    base: Base | undefined,
    { missingElsewhere }: PayloadFiles,
  ): Promise<Settings> {
    const { name, version } = settings;
    this.#base = base;
    if (base?.files) {
      const { id, kept } = await this.#upload.finishWith(name, version, base);
      const from = base.version === "" ? base.files : `${base.version}@${base.files}`;
      const foreign = base.version === version ? [] : missingElsewhere.filter((file) => kept.includes(file));
      const warning = foreign.length > 0 && { keptWarning: otherFilesWarning(version, foreign, base) };
      return { ...settings, files: id, kept: { from, names: kept }, ...warning };
    }
    if (settings.namedFiles.length === 0) {
      throw new Error("The targets have no version to keep files from. Pass the files with -file");
    }
    return { ...settings, files: await this.#upload.finish(name, version), kept: { from: "", names: [] } };
  }

  /**
   * The good version of each target that accepts files. If any has the retained version, other versions are dropped.
   */
  async #candidates(fleet: Fleet, name: string, targets: readonly string[]): Promise<Base[]> {
    const { cluster: { calls }, retained } = this.#leader;
    const takers = targets.filter((member) => fleet.facts.get(member)?.takesFiles);
    const answers = await calls.askEach(takers, (member) => this.#goodVersion(fleet, name, member));
    const good = [...answers.values()].filter((answer) => typeof answer !== "string");
    const unknown = takers.filter((member) => answers.get(member) === "unknown");
    const value = retained.table.valueOf(name);
    if (good.length === 0 && unknown.length > 0) throw new Error(unknownFilesText(unknown, value));
    const withValue = good.filter((base) =>
      value !== undefined && base.version === versionIn(value).version &&
      base.files === fleet.facts.get(base.holder)!.retained?.files
    );
    return withValue.length > 0 ? withValue : good;
  }

  async #goodVersion({ facts }: Fleet, name: string, holder: string): Promise<Base | "none" | "unknown"> {
    const { good } = facts.get(holder)!;
    if (good?.files !== undefined) return { ...identityOf(good), holder };
    // Version 1.5.0 does not report a good version. Later agents report a newer retained value as their good version,
    // even if they will never deploy it.
    const history = await askMember(this.#leader, holder, name, facts.get(holder));
    if (history === undefined || good !== undefined && history.hasRetained) return "unknown";
    const success = goodVersionOf(history.runs, undefined);
    return success === undefined ? "none" : { ...identityOf(success), holder };
  }
}

/**
 * Uses the targets' version as the base, unless that would replace the payload's own files with another version's.
 * @returns undefined if no target has ever had a version.
 * @throws {Error} if the choice is ambiguous or unsafe.
 */
function chooseBase({ version }: Settings, options: BaseOptions): Base | undefined {
  const { candidates, own: { missing, ownSet } } = options;
  const haveSamePayload = candidates.length > 0 && candidates.every((base) => base.version === version);
  if (missing.length > 0 && !haveSamePayload) {
    if (ownSet !== undefined) return ownSet;
    throw new Error(missingFilesText(version, missing));
  }
  const base = onlyBase(candidates);
  if (base === undefined) return undefined;
  const change = options.changeUndoneBy(base);
  if (change !== undefined) throw new Error(unfinishedChangeText(change, base));
  if (options.refusal !== undefined) throw new Error(options.refusal);
  return base;
}

/** Events carry no files. If a payload was retained only by an event, hosts wait forever for its files. */
function unknownFilesText(members: readonly string[], value: RetainedEntry | undefined): string {
  const text = `The files of ${listNames(members)} are not known yet`;
  if (value === undefined || originOf(value.revision) === "rollout") {
    return `${text}. Check 'serf doctor', then try again`;
  }
  return `${text}, because an event retained ${quoted(identityOf(versionIn(value)))}. ` +
    "Pass all files without -keep-files. " +
    `Or, if that event was a mistake, first run: ${shellCommand("serf retained -delete", value)}`;
}

/**
 * @returns undefined if no target has ever had a version.
 * @throws {Error} if the targets have different versions.
 */
function onlyBase(candidates: readonly Base[]): Base | undefined {
  const groups = [...Map.groupBy(candidates, identityKey).values()];
  if (groups.length <= 1) return candidates[0];
  const versions = groups.slice(0, LISTED_MAX).map((same) =>
    `${quoted(same[0]!)} on ${listNames(same.map(({ holder }) => holder))}`
  );
  throw new Error(
    `The targets have different versions, so it is not clear whose files to keep: ${versions.join("; ")}. ` +
      "Select hosts that have the same version, or pass all files without -keep-files",
  );
}
