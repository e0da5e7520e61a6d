/** Collects which files a command's live targets have, so that the leader can apply the rule of file_rule.ts early. */
import { peersOf } from "../../peers/roster.ts";
import type { Base } from "../file_sets/command_upload.ts";
import type { Candidate, HostFiles } from "../file_sets/file_rule.ts";
import { OriginFinder } from "../file_sets/origin_finder.ts";
import { askMember } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { inheritedOrigins } from "../model/inherited_origins.ts";
import type { Origins } from "../model/origins.ts";
import type { KnownRelease, PastRun } from "../model/release.ts";
import { identityOf } from "../model/version_identity.ts";
import {
  type DeploymentHistory,
  isForAllHosts,
  isRunning,
  type MemberHistory,
  releasesOf,
} from "../rollback/history.ts";

export class TargetFiles {
  readonly history: DeploymentHistory;
  /** The targets that take files and have answered. */
  readonly hosts: readonly HostFiles[];
  /** Oldest first, without the releases that are still running. */
  readonly releases: readonly KnownRelease[];
  readonly #leader: LeaderContext;
  readonly #finder: OriginFinder;
  readonly #runs: readonly PastRun[];

  static async of(leader: LeaderContext, history: DeploymentHistory): Promise<TargetFiles> {
    const { name, value } = history;
    const finder = new OriginFinder(releasesOf(history), value, (set) => leader.files.listOf(name, set));
    const hosts = [...history.hosts.values()].filter(({ takesFiles }) => takesFiles)
      .map(({ member, runs }) => finder.host(member, runs.filter(({ wasCurrent }) => !wasCurrent)));
    const live = new TargetFiles(leader, history, finder, await Promise.all(hosts));
    const all = await Promise.all(live.hosts.map((host) => live.#withFormer(host)));
    // Only the hosts of a group know what they were sent, and the command may not have selected them.
    const unasked = peersOf(leader.cluster.roster).filter((member) =>
      history.away.includes(member) && !history.absent.includes(member) &&
      all.some(({ former }) => former?.group?.includes(member))
    );
    const told = await leader.cluster.calls.askEach(
      unasked,
      (member) => askMember(leader, member, name, undefined),
    );
    return new TargetFiles(leader, history, finder, all, [...told.values()]);
  }

  private constructor(
    leader: LeaderContext,
    history: DeploymentHistory,
    finder: OriginFinder,
    hosts: readonly HostFiles[],
    unselected: readonly MemberHistory[] = [],
  ) {
    this.history = history;
    this.hosts = hosts;
    this.#leader = leader;
    this.#finder = finder;
    this.#runs = [...history.hosts.values(), ...history.others, ...unselected].flatMap(({ runs }) => runs);
    // A rollout's own release is known by the time of its turn.
    this.releases = releasesOf(history).filter((release) => !isRunning(history, release));
  }

  /**
   * Finds a set's origins, and adds what the hosts know about the same files.
   * @returns undefined if no live member knows the set.
   */
  async describe(set: Base, stored?: Origins): Promise<Candidate | undefined> {
    const { version, files: id, holder } = set;
    stored ??= this.#runs.find(({ files, origins }) => files === id && origins)?.origins ??
      (await this.#leader.files.search.byId({ name: this.history.name, version, id }, holder))?.origins;
    const found = await this.#finder.set(set, stored);
    return found && { ...found, origins: this.complete(found.origins, [found.origins]) };
  }

  /** @param sources they are preferred to the hosts' origins. See {@linkcode inheritedOrigins}. */
  complete(contents: Origins, sources: readonly Origins[]): Origins {
    const own = this.hosts.flatMap(({ present, working }) => [working, present]);
    const all = [...sources, ...own, ...this.#runs.map(({ origins }) => origins)];
    return inheritedOrigins(contents, all.filter((each) => each !== undefined));
  }

  /** A host without files may have been rebuilt, or may belong with other hosts than a canary. */
  async #withFormer(host: HostFiles): Promise<HostFiles> {
    if (host.present !== undefined) return host;
    const covering = this.releases.filter(({ files, targets, isSelection, hasSucceeded }) =>
      files && (targets?.includes(host.member) || isSelection === false && hasSucceeded)
    );
    const isApart = covering.length > 0 && this.#isApart(covering.at(-1)!);
    const release = covering.findLast(({ hasSucceeded }) => isApart || hasSucceeded);
    if (release === undefined) return host;
    const { origins = { files: [], grants: [] } } =
      await this.describe({ ...identityOf(release), holder: "" }) ?? {};
    const group = isApart ? undefined : this.#groupOf(release, host.member);
    return { ...host, former: { origins, stamp: release.revision.stamp, group } };
  }

  /** True if the release was for none of the targets that have files. */
  #isApart(release: KnownRelease): boolean {
    return !isForAllHosts(this.history, release) &&
      !this.hosts.some(({ member, present }) => present && release.targets?.includes(member));
  }

  /** The remaining hosts of a release. */
  #groupOf({ targets }: KnownRelease, rebuilt: string): string[] {
    const { hosts, others, away, selected } = this.history;
    // A large release lists no targets, and the hosts that a filter selects may all be canaries.
    if (targets === undefined) {
      return selected ? [rebuilt] : this.hosts.flatMap(({ member, present }) => present ? member : []);
    }
    const known = new Set([...hosts.keys(), ...others.map(({ member }) => member), ...away]);
    // The release does not list a host that was down at the time.
    const wasTarget = this.releases.some(({ targets }) => targets?.includes(rebuilt));
    return [...targets.filter((member) => known.has(member)), ...wasTarget ? [rebuilt] : []];
  }
}
