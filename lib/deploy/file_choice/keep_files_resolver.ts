/**
 * Implements `-keep-files`, which reuses files from an earlier version. This module chooses that version, called the
 * _base_. Files given on the command line override the files in the base.
 */
import { listNames } from "../../base/human_text.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base, CommandUpload } from "../file_sets/command_upload.ts";
import { type RetainedEntry, versionIn } from "../../retained/entry.ts";
import { goodVersionOf } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { originOf, type Revision } from "../../retained/revision.ts";
import {
  distinct,
  identityKey,
  identityOf,
  isSameIdentity,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { type DeploymentHistory, lastRunOf, quoted, releasesOf } from "../rollback/history.ts";
import { Fleet } from "../fleet/fleet.ts";
import { askHistory, askMember } from "../fleet/histories.ts";
import { type KeptFilesRule, keptFilesRule } from "./kept_files_rule.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { findMembers } from "../fleet/member_selection.ts";
import { missingFilesText, otherFilesWarning, type PayloadFiles, payloadFilesOf } from "./payload_files.ts";

/** Every base is compared with every host, so only this many are tried. */
const BASES_MAX = 16;

interface BaseOptions {
  /** The good versions of the targets. */
  readonly good: readonly Base[];
  /** The retained version, if it is among them. Otherwise, the same as `good`. */
  readonly candidates: readonly Base[];
  readonly own: PayloadFiles;
  /** The base that the client asked for, if any. */
  readonly expected: Base | undefined;
  readonly refusalOf: KeptFilesRule;
}

export class KeepFilesResolver {
  readonly #leader: LeaderContext;
  readonly #upload: CommandUpload;
  readonly #keepFrom: string;
  /**
   * True if the payload initially matched the base's, meaning that the command only changes files, such as a secret.
   */
  #namesBase = false;
  /** The base of the current file set, if any. */
  #base: Base | undefined = undefined;

  /** @param keepFrom see `RolloutRequest`. */
  constructor(leader: LeaderContext, upload: CommandUpload, keepFrom = "") {
    this.#keepFrom = keepFrom;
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
    const base = await chooseBase(settings, options).catch((error) =>
      mayWait ? undefined : Promise.reject(error)
    );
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
    const base = await chooseBase(settings, options);
    const isSame = isSameIdentity(base, identityOf(this.#base ?? {}));
    return isSame ? settings : await this.#withBase(settings, base, options.own);
  }

  /** Queries the members for possible bases. Returns undefined if there are no targets. */
  async #options(settings: Settings, requested: Revision | undefined): Promise<BaseOptions | undefined> {
    const { cluster } = this.#leader;
    const fleet = new Fleet(cluster, settings);
    const members = await findMembers(cluster, fleet, settings, settings.retain);
    if (members.targets.length === 0) return undefined;
    const history = await askHistory(this.#leader, fleet, settings, members);
    const earlier = releasesOf(history).filter(({ revision }) =>
      requested === undefined || isNewer(requested, revision)
    );
    return {
      ...await this.#candidates(fleet, settings.name, members.targets),
      own: payloadFilesOf(history, earlier, settings.version, settings.namedFiles),
      expected: this.#keepFrom
        ? runningBase(history, { version: settings.version, files: this.#keepFrom })
        : undefined,
      refusalOf: keptFilesRule(this.#leader, settings, history, earlier, this.#keepFrom !== ""),
    };
  }

  async #withBase(
    { keptWarning: _, ...settings }: Settings,
    base: Base | undefined,
    { missingElsewhere }: PayloadFiles,
  ): Promise<Settings> {
    const { name, version } = settings;
    this.#base = base;
    if (base?.files) {
      const { id, kept, isUnchanged } = await this.#upload.finishWith(name, version, base);
      const from = base.version === "" ? base.files : `${base.version}@${base.files}`;
      const foreign = base.version === version ? [] : missingElsewhere.filter((file) => kept.includes(file));
      const warning = foreign.length > 0 && { keptWarning: otherFilesWarning(version, foreign, base) };
      return {
        ...settings,
        files: id,
        kept: { from, names: kept, ...this.#keepFrom && { isUnchanged } },
        ...warning,
      };
    }
    if (settings.namedFiles.length === 0) {
      throw new Error("The targets have no version to keep files from. Pass the files with -file");
    }
    return { ...settings, files: await this.#upload.finish(name, version), kept: { from: "", names: [] } };
  }

  async #candidates(
    fleet: Fleet,
    name: string,
    targets: readonly string[],
  ): Promise<Pick<BaseOptions, "good" | "candidates">> {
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
    return { good, candidates: withValue.length > 0 ? withValue : good };
  }

  async #goodVersion({ facts }: Fleet, name: string, holder: string): Promise<Base | "none" | "unknown"> {
    const { good } = facts.get(holder)!;
    if (good?.files !== undefined) return { ...identityOf(good), holder };
    // An agent reports a newer retained value as its good version, even if it will never deploy it.
    const history = await askMember(this.#leader, holder, name, facts.get(holder));
    if (history === undefined || good !== undefined && history.hasRetained) return "unknown";
    const success = goodVersionOf(history.runs, undefined);
    return success === undefined ? "none" : { ...identityOf(success), holder };
  }
}

/** Returns the first base that the rule accepts. @throws {Error} if there is none. */
async function chooseBase({ version }: Settings, options: BaseOptions): Promise<Base> {
  const groups = Map.groupBy(basesFor(version, options), identityKey).values();
  let firstRefusal: string | undefined;
  for (const [base] of groups.take(BASES_MAX)) {
    const refusal = await options.refusalOf(base!);
    if (refusal === undefined) return base!;
    firstRefusal ??= refusal;
  }
  throw new Error(firstRefusal);
}

/** The possible bases, best first. @throws {Error} if they would all replace the payload's own files. */
function basesFor(version: string, options: BaseOptions): Base[] {
  const { expected, candidates, good, own: { missing, ownSet } } = options;
  if (expected !== undefined) return [expected];
  const bases = good.length > 0 ? [...candidates, ...good] : [{ version: "", files: "", holder: "" }];
  if (missing.length === 0) return bases;
  const hasPayload = (base: Base) => base.version === version;
  if (good.length > 0 && candidates.every(hasPayload)) {
    return bases.filter(hasPayload).map((base) => base.files === ownSet?.files ? ownSet : base);
  }
  if (ownSet !== undefined) return [ownSet];
  throw new Error(missingFilesText(version, missing));
}

/** @throws {Error} unless every target that has a version runs this one. */
function runningBase({ hosts }: DeploymentHistory, expected: VersionIdentity): Base {
  const { same = [], other = [] } = Object.groupBy(
    hosts.values().filter((host) => host.takesFiles && lastRunOf(host)),
    (host) => isSameIdentity(identityOf(lastRunOf(host)!), expected) ? "same" : "other",
  );
  if (same.length > 0 && other.length === 0) return { ...expected, holder: same[0]!.member };
  const where = listNames(other.map(({ member }) => member)) || "any target";
  throw new Error(
    `${quoted(expected)} is not the current version on ${where}. Check 'serf deployed', then try again`,
  );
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
