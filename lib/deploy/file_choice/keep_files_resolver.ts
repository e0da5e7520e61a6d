/**
 * Implements `-keep-files`, which reuses files from an earlier version. This module chooses that version, called the
 * _base_. Files given on the command line override the files in the base.
 */
import { listNames } from "../../base/human_text.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base, CommandUpload } from "../file_sets/command_upload.ts";
import { type RetainedEntry, versionIn } from "../../retained/entry.ts";
import { type Candidate, unmeantFiles } from "../file_sets/file_rule.ts";
import { type Grant, hostList, lineageOf, type Origins } from "../model/origins.ts";
import { goodVersionOf, isGoodRun } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { originOf, type Revision } from "../../retained/revision.ts";
import { identityKey, identityOf, isSameIdentity, type VersionIdentity } from "../model/version_identity.ts";
import {
  type DeploymentHistory,
  isForAllHosts,
  lastRunOf,
  type MemberHistory,
  quoted,
  releasesOf,
} from "../rollback/history.ts";
import { Fleet } from "../fleet/fleet.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { type Conflict, refusalText } from "./kept_files_refusal.ts";
import {
  missingFilesText,
  otherFilesWarning,
  outdatedFiles,
  type OwnSet,
  type PayloadFiles,
  payloadFilesOf,
} from "./payload_files.ts";
import type { TargetFiles } from "./target_files.ts";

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
}

export interface KeptChoice {
  readonly settings: Settings;
  /** Undefined if no target has a version with files. */
  readonly base: Origins | undefined;
  /** Set if the named files are edits of the base's. They must not replace other contents on a host that is away. */
  readonly edits?: readonly Grant[];
  /** The grants that the named files, or the files of a reused payload, take over from earlier commands. */
  readonly grants: readonly Grant[];
}

export class KeepFilesResolver {
  readonly #upload: CommandUpload;
  readonly #keepFrom: string;
  /**
   * True if the payload initially matched the base's, meaning that the command only changes files, such as a secret.
   */
  #namesBase: boolean | undefined = undefined;
  /** The base of the current file set, if any. */
  #base: Base | undefined = undefined;

  /** @param keepFrom see `RolloutRequest`. */
  constructor(upload: CommandUpload, keepFrom = "") {
    this.#keepFrom = keepFrom;
    this.#upload = upload;
  }

  /**
   * Chooses the first base whose kept files are meant for all live targets, and makes the new set.
   * @param requested the revision of the rollout's request, once it has its turn.
   * @throws {Error} if there is no such base, or if the payload would bring back an earlier version.
   */
  async choose(
    leader: LeaderContext,
    fleet: Fleet,
    settings: Settings,
    targets: TargetFiles,
    requested: Revision | undefined,
  ): Promise<KeptChoice> {
    const { history } = targets;
    const { version, namedFiles } = settings;
    const earlier = releasesOf(history).filter(({ revision }) =>
      requested === undefined || isNewer(requested, revision)
    );
    const options = {
      ...this.#candidates(leader, fleet, history),
      own: payloadFilesOf(history, earlier, version, [...namedFiles, ...settings.dropped ?? []]),
      expected: this.#keepFrom ? runningBase(history, { version, files: this.#keepFrom }) : undefined,
    };
    this.#checkPayload(version, options.candidates);
    let refusal: string | undefined;
    for (const [base] of Map.groupBy(basesFor(version, options), identityKey).values().take(BASES_MAX)) {
      const described = base!.files === "" ? undefined : await targets.describe(base!);
      const conflict = conflictOf(settings, targets, base!, described?.origins);
      if (base!.files !== "" && described === undefined) refusal ??= goneText(base!);
      else if (conflict !== undefined) {
        refusal ??= refusalText(conflict, settings, history, this.#keepFrom !== "");
      } else {
        if (described !== undefined) await checkCode(settings, targets, described, options.own);
        const isSame = this.#base !== undefined && isSameIdentity(base!, this.#base);
        const chosen = isSame ? settings : await this.#withBase(leader, settings, base!, options.own);
        const origins = described?.origins;
        const grants = this.#keepFrom ? editsOf(origins!, namedFiles) : { grants: grantsOf(history, base!) };
        return { settings: chosen, base: origins, ...grants };
      }
    }
    throw new Error(refusal);
  }

  /** Makes a set of only the named files. */
  async withoutBase({ keptWarning: _, ...settings }: Settings): Promise<Settings> {
    if (settings.namedFiles.length === 0) {
      throw new Error("The targets have no version to keep files from. Pass the files with -file");
    }
    this.#base = undefined;
    const files = await this.#upload.finish(settings.name, settings.version);
    return { ...settings, files, kept: { from: "", names: [] } };
  }

  /** @throws {Error} if the command named the targets' payload, and they have moved on to another one since. */
  #checkPayload(version: string, candidates: readonly Base[]): void {
    const [present, ...others] = new Set(candidates.map((base) => base.version));
    this.#namesBase ??= [present, ...others].includes(version);
    if (!this.#namesBase || present === undefined || others.length > 0 || present === version) return;
    const [from, to] = [version, present].map((each) => quoted({ version: each, files: "" }));
    throw new Error(
      `The targets changed from ${from} to ${to} while this rollout was waiting. Run it again with the new version`,
    );
  }

  async #withBase(
    { files }: LeaderContext,
    { keptWarning: _, ...settings }: Settings,
    base: Base,
    { missingElsewhere }: PayloadFiles,
  ): Promise<Settings> {
    const { name, version, dropped = [] } = settings;
    if (base.files === "") return await this.withoutBase(settings);
    const list = await files.listOf(name, base);
    if (list === undefined) throw new Error(goneText(base));
    const rest = list.files.filter((file) => !dropped.includes(file.name));
    const { id, kept } = await this.#upload.finishWith(name, version, { ...list, files: rest });
    await this.#upload.relay(name, base);
    const from = base.version === "" ? base.files : `${base.version}@${base.files}`;
    const foreign = base.version === version ? [] : missingElsewhere.filter((file) => kept.includes(file));
    this.#base = base;
    return {
      ...settings,
      files: id,
      kept: { from, names: kept, ...this.#keepFrom && { isUnchanged: id === base.files } },
      ...foreign.length > 0 && { keptWarning: otherFilesWarning(version, foreign, base) },
    };
  }

  #candidates(
    { retained }: LeaderContext,
    fleet: Fleet,
    { name, hosts, unanswered }: DeploymentHistory,
  ): Pick<BaseOptions, "good" | "candidates"> {
    const takers = fleet.members.targets.filter((member) => fleet.facts.get(member)?.takesFiles);
    const answers = new Map(takers.map((member) => [member, goodBaseOf(fleet, member, hosts.get(member))]));
    const good = [...answers.values()].filter((answer) => typeof answer !== "string");
    const unknown = [
      ...new Set([...takers.filter((member) => answers.get(member) === "unknown"), ...unanswered]),
    ];
    const value = retained.table.valueOf(name);
    if (good.length === 0 && unknown.length > 0) throw new Error(unknownFilesText(unknown, value));
    const withValue = good.filter((base) =>
      value !== undefined && base.version === versionIn(value).version &&
      base.files === fleet.facts.get(base.holder)!.retained?.files
    );
    // A host that has refused the retained files still has its own.
    const own = [...hosts.values()].flatMap(({ member, runs, takesFiles }) => {
      const run = runs.findLast(isGoodRun);
      return takesFiles && run?.files ? { ...identityOf(run), holder: member } : [];
    });
    return { good: [...good, ...own], candidates: withValue.length > 0 ? withValue : good };
  }
}

function goodBaseOf(
  { facts }: Fleet,
  holder: string,
  history: MemberHistory | undefined,
): Base | "none" | "unknown" {
  const { good } = facts.get(holder)!;
  if (good?.files !== undefined) return { ...identityOf(good), holder };
  // An agent reports a newer retained value as its good version, even if it will never deploy it.
  if (history === undefined || good !== undefined && history.hasRetained) return "unknown";
  const success = goodVersionOf(history.runs, undefined);
  return success === undefined ? "none" : { ...identityOf(success), holder };
}

/** The kept files that would change on a host without being meant for it. Undefined if there are none. */
function conflictOf(
  settings: Settings,
  { hosts, history }: TargetFiles,
  base: Base | OwnSet,
  origins: Origins = { files: [], grants: [] },
): Conflict | undefined {
  const { version, namedFiles, dropped = [] } = settings;
  const lost = base.files === "" && hosts.every(({ runs }) => runs.length === 0)
    ? lostFiles(history, settings)
    : [];
  if (lost.length > 0) return { base, files: lost, affected: hosts };
  const changes = hosts.map((host) => {
    const isBehind = "names" in base && host.runs.at(-1)?.version !== version;
    const meant: Grant[] = [
      { kind: "named", names: [...namedFiles, ...dropped, ...isBehind ? base.names : []], stamp: 0 },
      { kind: "promoted", names: isBehind ? [...base.promoted] : [], stamp: 0 },
    ];
    return { host, files: unmeantFiles(host, { ...base, origins }, meant) };
  }).filter(({ files }) => files.length > 0);
  const files = [...new Set(changes.flatMap((change) => change.files))].sort();
  return files.length === 0 ? undefined : { base, files, affected: changes.map(({ host }) => host) };
}

/** @throws {Error} if the targets would keep their old code under a payload that other hosts got with new code. */
async function checkCode(
  { version, namedFiles, dropped = [] }: Settings,
  targets: TargetFiles,
  base: Candidate,
  { elsewhere }: PayloadFiles,
): Promise<void> {
  if (elsewhere === undefined || base.version === version) return;
  const sent = await targets.describe({ ...identityOf(elsewhere), holder: "" });
  const outdated = outdatedFiles(base.origins, elsewhere, sent?.origins, [...namedFiles, ...dropped]);
  if (outdated.length === 0) return;
  const away = targets.history.away.filter((member) => elsewhere.targets?.includes(member));
  const otherwise = sent || away.length === 0 ? "" : `start the agent on ${listNames(away)} first`;
  throw new Error(missingFilesText(version, outdated, otherwise));
}

/** A host that may take the base's file may also take the edited one. */
function editsOf(base: Origins, names: readonly string[]): Pick<KeptChoice, "edits" | "grants"> {
  return {
    edits: names.map((name) => ({ kind: "named", names: [name], stamp: 0, over: lineageOf(base, name).key })),
    grants: base.grants.map((grant) => ({
      ...grant,
      names: grant.names.filter((name) => names.includes(name)),
    })),
  };
}

/** Without a base, the files that the targets' successful releases have sent since the last full one would be lost. */
function lostFiles(history: DeploymentHistory, { namedFiles, dropped = [] }: Settings): string[] {
  const releases = releasesOf(history).filter(({ hasSucceeded, namedFiles, targets = [] }) =>
    hasSucceeded && namedFiles?.length && targets.some((member) => history.hosts.get(member)?.takesFiles)
  );
  const names = releases.slice(Math.max(0, releases.findLastIndex(({ keptFrom }) => !keptFrom)))
    .flatMap((release) => release.namedFiles ?? []);
  return [...new Set(names).difference(new Set([...namedFiles, ...dropped]))];
}

/** Reusing a payload completes its last release, for the hosts that both commands select. */
function grantsOf(history: DeploymentHistory, base: Base | OwnSet): Grant[] {
  if (!("names" in base)) return [];
  const { names, promoted, release } = base;
  const isForAll = isForAllHosts(history, release);
  const away = history.absent.filter((member) =>
    isForAll || [...release.targets ?? [], ...release.away ?? []].includes(member)
  );
  const hosts = isForAll && history.selected === undefined
    ? undefined
    : hostList([...away, ...history.hosts.keys()]);
  const scope = { stamp: release.revision.stamp, ...hosts !== undefined && { hosts } };
  return [{ kind: "named", names, ...scope }, { kind: "promoted", names: promoted, ...scope }];
}

function goneText(base: Base): string {
  return `The files of ${base.version}@${base.files} cannot be kept: no live member has them. ` +
    "Pass all files with -file, and omit -keep-files";
}

/** The possible bases, best first. @throws {Error} if they would all replace the payload's own files. */
function basesFor(version: string, options: BaseOptions): Base[] {
  const { expected, candidates, good, own: { missing, absent, ownSet } } = options;
  if (expected !== undefined) return [expected];
  const bases = good.length > 0 ? [...candidates, ...good] : [{ version: "", files: "", holder: "" }];
  if (missing.length === 0) return bases;
  const hasPayload = (base: Base) => base.version === version;
  if (good.length > 0 && candidates.every(hasPayload)) {
    return bases.filter(hasPayload).map((base) => base.files === ownSet?.files ? ownSet : base);
  }
  if (ownSet !== undefined) return [ownSet];
  const otherwise = absent.length === 0
    ? ""
    : `leave out ${listNames(absent)} (unreachable) with -node or -tag`;
  throw new Error(missingFilesText(version, missing, otherwise));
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
    return `${text}. Check 'serf doctor', then try again. Or pass all files without -keep-files`;
  }
  return `${text}, because an event retained ${quoted(identityOf(versionIn(value)))}. ` +
    "Pass all files without -keep-files. " +
    `Or, if that event was a mistake, first run: ${shellCommand("serf retained -delete", value)}`;
}
