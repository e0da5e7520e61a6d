/**
 * Prepares the files of a rollback. People who roll back their code rarely mean to restore a secret that they replaced in
 * the meantime, so a rollback that would undo such a _separate update_ needs `-keep-files` or the ID of the set.
 */
import { listNames } from "../../base/human_text.ts";
import { hasWholeSet } from "../file_choice/file_plan.ts";
import { exceptionsOf } from "../file_choice/new_origins.ts";
import { TargetFiles } from "../file_choice/target_files.ts";
import type { CommandUpload } from "../file_sets/command_upload.ts";
import {
  type Candidate,
  type FileRun,
  type HostFiles,
  isGranted,
  standingFiles,
  undoneUpdates,
} from "../file_sets/file_rule.ts";
import { contentsOf } from "../file_sets/origin_finder.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import type { Selection } from "../model/advised_command.ts";
import { differingFiles, type Grant, hostList, lineageOf, namesIn } from "../model/origins.ts";
import { byRevision, restoredBy, type RollbackMark } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { distinct, identityOf, type VersionIdentity } from "../model/version_identity.ts";
import { FilesGone } from "../rollback/gone_files.ts";
import { type DeploymentHistory, quoted, undoneBy } from "../rollback/history.ts";
import { reasonsToAvoid, rollbacksOf } from "../rollback/outcomes.ts";
import { RollbackRule } from "../rollback/rollback_rule.ts";
import type { Routes } from "../rollback/routes.ts";
import {
  type AskedRollback,
  commandsFor,
  type Group,
  isSigned,
  refusalText,
  unsentUpdateText,
} from "./update_groups.ts";

/** The most undone sets that a grant lists, newest first. A host with an older one refuses its catch-up. */
const UNDONE_MAX = 32;

export class RollbackFiles {
  readonly #leader: LeaderContext;
  readonly #targets: TargetFiles;

  static async of(leader: LeaderContext, history: DeploymentHistory): Promise<RollbackFiles> {
    return new RollbackFiles(leader, await TargetFiles.of(leader, history));
  }

  private constructor(leader: LeaderContext, targets: TargetFiles) {
    this.#leader = leader;
    this.#targets = targets;
  }

  /**
   * @returns the mark, and the settings for the files of the main version.
   * @throws {Error} if the rollback would undo a separate update without being asked to.
   */
  async choose(
    asked: AskedRollback,
    routes: Routes,
  ): Promise<{ mark: RollbackMark; files: Partial<Settings> }> {
    const { settings, mark, word } = asked;
    const groups = await this.#groups(routes.destinations, settings.keepFiles);
    const { history } = this.#targets;
    const wasKept = undoneBy(history, mark).some((each) =>
      rollbacksOf(history, each).some(({ mark, hasSelected }) =>
        mark.instead && history.hosts.keys().some(hasSelected)
      )
    );
    // A plain rollback is asked to undo the updates among its releases, unless an earlier attempt has kept them.
    const since = word === undefined && !settings.keepFiles && !wasKept ? mark.since?.stamp ?? 0 : undefined;
    const isUnasked = (host: HostFiles, name: string) =>
      lineageOf(standingFiles(host)!.origins, name).updatedAt! < (since ?? Infinity);
    const [first] = groups.filter(({ hosts, updates }) => updates.some((name) => isUnasked(hosts[0]!, name)));
    const isWhole = settings.isAutomatic || !settings.keepFiles && word !== restoredBy(mark)?.version;
    const main = routes.main.files ? await this.#targets.describe({ ...routes.main, holder: "" }) : undefined;
    if (main && mark.instead) {
      const { updates, others } = await this.#updatesKeptIn(main, mark, groups);
      if (others.length > 0) throw new Error(unsentUpdateText(asked, main, groups, updates, others));
      if (first === undefined) {
        return {
          mark,
          files: this.#keeping(main, mark, { updates, leftOut: await this.#leftOutOf(main, updates) }),
        };
      }
    }
    if (first === undefined || settings.isAutomatic || isWhole && word !== undefined) {
      const warning = first &&
        `the rollback also undoes a separate update that sent ${listNames(first.updates)}. ` +
          "If you still need that update, send it again afterwards with -keep-files";
      return {
        mark,
        files: {
          ...main && this.#origins(main, mark, isWhole ? 0 : since),
          ...warning && { keptWarning: warning },
        },
      };
    }
    if (!await hasWholeSet(this.#leader.files.search, settings.name, first.version)) {
      throw new FilesGone(first.version);
    }
    if (
      !settings.keepFiles || word === undefined || groups.length > 1 || first.needsNodes ||
      isSigned(first.version)
    ) {
      throw new Error(refusalText(history, asked, groups, await this.#keepsBadSet(groups)));
    }
    const { set, from } = await this.#keepUpdates(settings, asked.upload!, first);
    const kept = {
      ...mark,
      instead: set.files,
      versions: mark.versions.filter(({ files }) => files !== set.files),
    };
    return {
      mark: mark.instead ? { ...kept, ...this.#baseOf(first) } : kept,
      files: {
        ...this.#keeping(set, kept, first),
        kept: { from, names: first.updates },
      },
    };
  }

  /** Spares the set that an earlier `-keep-files` made. Otherwise, its hosts would delete the files that are needed. */
  #baseOf({ hosts, version }: Group): Pick<RollbackMark, "to" | "since"> {
    const own = this.#targets.hosts.flatMap((host) => runsOf(host, version));
    const [first] = [...own, ...hosts.map(({ runs }) => runs.at(-1)!)]
      .flatMap(({ revision }) => revision ? { revision } : []).sort(byRevision);
    return own.length === 0 ? {} : { to: identityOf(version), ...first && { since: first.revision } };
  }

  /** True if {@linkcode choose} would refuse these routes, because the set has another host's kept update. */
  async spreadsKeptUpdate(mark: RollbackMark, { main, destinations }: Routes): Promise<boolean> {
    const set = mark.instead && await this.#targets.describe({ ...main, holder: "" });
    return !!set &&
      (await this.#updatesKeptIn(set, mark, await this.#groups(destinations, false))).others.length > 0;
  }

  /** The updates in a set that an earlier `-keep-files` made, and the hosts that would get one without being sent it. */
  async #updatesKeptIn(
    set: Candidate,
    mark: RollbackMark,
    groups: readonly Group[],
  ): Promise<{ updates: string[]; others: string[] }> {
    const base = await this.#targets.describe({ ...mark.to!, holder: "" });
    const updates = set.origins.files
      .filter(({ name, key, updatedAt }) => base ? lineageOf(base.origins, name).key !== key : updatedAt)
      .map(({ name }) => name);
    const others = groups.flatMap(({ hosts }) => hosts).filter(({ member, present }) =>
      updates.some((name) =>
        present && differingFiles(present, set.origins).includes(name) &&
        !isGranted(set.origins.grants, name, member)
      )
    ).map(({ member }) => member);
    return { updates, others };
  }

  /** The settings for a set with kept updates, which are meant only for the hosts that they were sent to. */
  #keeping(
    set: Candidate,
    mark: RollbackMark,
    { updates, leftOut }: Pick<Group, "updates" | "leftOut">,
  ): Partial<Settings> {
    const { origins, meant } = this.#origins(set, mark);
    return {
      origins,
      meant: meant.map((grant) => ({
        ...grant,
        names: grant.names.filter((name) => !updates.includes(name)),
      })),
      ...leftOut.length > 0 && { retentionObstacle: `it may not be meant for ${listNames(leftOut)}` },
    };
  }

  /**
   * The separate updates that `-keep-files` would keep on the way to these versions, and the commands that do so.
   * @returns undefined if there are none, if a version is signed, or if it is marked bad with these updates.
   */
  async keptUpdates(
    { destinations }: Routes,
    settings: Pick<Settings, "name"> & Selection,
    word: string,
  ): Promise<{ names: string[]; command: string } | undefined> {
    const groups = await this.#groups(destinations, false);
    const names = groups.flatMap(({ updates }) => updates);
    if (names.length === 0 || groups.some(({ version }) => isSigned(version))) return undefined;
    if (await this.#keepsBadSet(groups)) return undefined;
    return { names, command: commandsFor(groups, settings, word, true) };
  }

  /** True if keeping the updates would give a group the files of a set that is marked bad for it. */
  async #keepsBadSet(groups: readonly Group[]): Promise<boolean> {
    const { history, releases } = this.#targets;
    for (const { hosts, version, updates } of groups.filter(({ updates }) => updates.length > 0)) {
      const members = hosts.map(({ member }) => member);
      const kept = withUpdates(version.origins, standingFiles(hosts[0]!)!.origins, updates);
      for (const set of distinct(releases.map(identityOf))) {
        if (set.version !== version.version || reasonsToAvoid(history, set, members).length === 0) continue;
        const bad = await this.#targets.describe({ ...set, holder: "" });
        if (bad && differingFiles(bad.origins, { files: kept, grants: [] }).length === 0) return true;
      }
    }
    return false;
  }

  /** @param withSamePayload true to include the updates of hosts that keep their payload. */
  async #groups(destinations: Routes["destinations"], withSamePayload: boolean): Promise<Group[]> {
    const withFiles = distinct([...destinations.values()]).filter(({ files }) => files);
    const versions = await Promise.all(
      withFiles.map((each) => this.#targets.describe({ ...each, holder: "" })),
    );
    const single = this.#targets.hosts.flatMap((host) => {
      const version = versions.find((each) => each?.files === destinations.get(host.member)?.files);
      if (version === undefined) return [];
      const isMoving = host.runs.findLast(({ state }) => state === "ok")?.version !== version.version;
      return { host, version, updates: isMoving || withSamePayload ? undoneUpdates(host, version) : [] };
    });
    const groups = Map.groupBy(
      single,
      ({ host, version, updates }) =>
        `${version.files} ${
          updates.map((name) => `${name} ${lineageOf(standingFiles(host)!.origins, name).key}`)
        }`,
    );
    return await Promise.all(
      groups.values().map(async (same) => {
        const { host, version, updates } = same[0]!;
        const own = standingFiles(host);
        const leftOut = own && updates.length > 0
          ? await this.#leftOutOf({ ...own.run, origins: own.origins }, updates)
          : [];
        const hosts = same.map(({ host }) => host);
        const { history, releases, hosts: selected } = this.#targets;
        const hasRun = (each: HostFiles) => runsOf(each, version).length > 0;
        // A set without a release is from `-keep-files`. If only other hosts have it, they must not get the new one.
        const isForOthers = !releases.some(({ files }) => files === version.files) &&
          selected.some(hasRun) && !hosts.some(hasRun);
        const needsNodes = isForOthers || leftOut.some((member) => history.absent.includes(member));
        return { hosts, version, updates, leftOut, needsNodes };
      }),
    );
  }

  async #leftOutOf(
    { files: id, origins }: Pick<Candidate, "origins"> & Pick<FileRun, "files">,
    updates: readonly string[],
  ): Promise<string[]> {
    const { history: { value, away }, releases } = this.#targets;
    const retained = value?.files && await this.#targets.describe({ ...identityOf(value), holder: "" });
    const names = updates.filter((name) =>
      !retained || differingFiles(retained.origins, origins).includes(name)
    );
    // If the set went zone by zone, only the other zone has its own grant.
    const others = releases.filter(({ files, hasSucceeded }) => files === id && hasSucceeded);
    return away.filter((member) =>
      names.some((name) => !isGranted(origins.grants, name, member)) &&
      !others.some(({ targets }) => targets?.includes(member))
    );
  }

  /** Makes a set of the earlier version's files and the updated ones. */
  async #keepUpdates(
    { name }: Settings,
    upload: CommandUpload,
    { hosts, version: earlier, updates }: Group,
  ): Promise<{ set: Candidate; from: string }> {
    const { files } = this.#leader;
    const holder = hosts[0]!.member;
    const standing = standingFiles(hosts[0]!)!;
    const present = identityOf(standing.run);
    const [old, updated] = await Promise.all(
      [earlier, present].map((set) => files.listOf(name, { ...set, holder })),
    );
    if (old === undefined || updated === undefined) throw new FilesGone(old ? present : earlier);
    const list = { ...old, files: withUpdates(old, updated, updates) };
    const { id } = await upload.finishWith(name, earlier.version, list);
    await upload.relay(name, { ...earlier, holder });
    const origins = this.#targets.complete(contentsOf(list), [earlier.origins, standing.origins]);
    return { set: { version: earlier.version, files: id, origins }, from: quoted(present) };
  }

  /** What lets a host that is away follow the rollback, if that retains its version. */
  #origins(
    main: Candidate,
    mark: RollbackMark,
    since?: number,
  ): Required<Pick<Settings, "origins" | "meant">> {
    const { history } = this.#targets;
    const restored = mark.to ?? main;
    const rule = new RollbackRule(history, restored);
    const undone = mark.versions.filter(({ files }) => files).slice(-UNDONE_MAX);
    const idsOf = (versions: readonly VersionIdentity[]) => versions.map(({ files }) => files);
    const isMeant = (member: string) => rule.wasSentTo(member);
    const grant: Grant = {
      kind: "restored",
      names: namesIn(main.origins),
      stamp: 0,
      id: restored.files,
      undoes: idsOf(undone),
      shared: idsOf(undone.filter((version) => rule.isShared(version))),
      ...!rule.isForAll &&
        { hosts: hostList(history.away.filter(isMeant)), ...exceptionsOf(history, isMeant) },
    };
    if (since === undefined) return { origins: main.origins, meant: [grant] };
    if (history.selected === undefined) return { origins: main.origins, meant: [{ ...grant, since }] };
    // Only the selected hosts give up their updates.
    const hosts = hostList([...history.absent, ...history.hosts.keys()].filter(isMeant));
    return { origins: main.origins, meant: [grant, { ...grant, since, hosts }] };
  }
}

function runsOf({ runs }: HostFiles, version: VersionIdentity): FileRun[] {
  return runs.filter(({ files }) => files === version.files);
}

/** The files of an earlier set, with the updated ones taken from a later set. */
function withUpdates<File extends { readonly name: string }>(
  earlier: { readonly files: readonly File[] },
  later: { readonly files: readonly File[] },
  updates: readonly string[],
): File[] {
  return [
    ...earlier.files.filter(({ name }) => !updates.includes(name)),
    ...later.files.filter(({ name }) => updates.includes(name)),
  ];
}
