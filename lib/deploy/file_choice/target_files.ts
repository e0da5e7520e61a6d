/** Collects which files a command's live targets have, so that the leader can apply the rule of file_rule.ts early. */
import type { Base } from "../file_sets/command_upload.ts";
import { type Candidate, type HostFiles, ungrantedFiles } from "../file_sets/file_rule.ts";
import { OriginFinder } from "../file_sets/origin_finder.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { inheritedOrigins } from "../model/inherited_origins.ts";
import type { Origins } from "../model/origins.ts";
import type { KnownRelease, PastRun } from "../model/release.ts";
import { identityOf } from "../model/version_identity.ts";
import { type DeploymentHistory, isForAllHosts, isRunning, releasesOf } from "../rollback/history.ts";

export class TargetFiles {
  readonly history: DeploymentHistory;
  /** The targets that take files and have answered. */
  readonly hosts: readonly HostFiles[];
  /** Oldest first, without the releases that are still running. */
  readonly releases: readonly KnownRelease[];
  readonly #leader: LeaderContext;
  readonly #finder: OriginFinder;

  static async of(leader: LeaderContext, history: DeploymentHistory): Promise<TargetFiles> {
    const { name, value } = history;
    const finder = new OriginFinder(releasesOf(history), value, (set) => leader.files.listOf(name, set));
    const hosts = [...history.hosts.values()].filter(({ takesFiles }) => takesFiles)
      .map(({ member, runs }) => finder.host(member, runs.filter(({ wasCurrent }) => !wasCurrent)));
    const live = new TargetFiles(leader, history, finder, await Promise.all(hosts));
    return new TargetFiles(
      leader,
      history,
      finder,
      await Promise.all(live.hosts.map((host) => live.#withFormer(host))),
    );
  }

  private constructor(
    leader: LeaderContext,
    history: DeploymentHistory,
    finder: OriginFinder,
    hosts: readonly HostFiles[],
  ) {
    this.history = history;
    this.hosts = hosts;
    this.#leader = leader;
    this.#finder = finder;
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

  /** A host without files is not new if the targets have other files than the hosts of its last release were sent. */
  async #withFormer(host: HostFiles): Promise<HostFiles> {
    if (host.present !== undefined) return host;
    const covering = this.releases.filter(({ files, targets, isSelection, hasSucceeded }) =>
      files && (targets?.includes(host.member) || isSelection === false && hasSucceeded)
    );
    const [last, good] = [covering.at(-1), covering.findLast(({ hasSucceeded }) => hasSucceeded)];
    const release = last && this.#isApart(last)
      ? last
      : good && this.#hasDiverged(good, host.member)
      ? good
      : undefined;
    if (release === undefined) return host;
    const set = await this.describe({ ...identityOf(release), holder: "" });
    return { ...host, former: set?.origins ?? { files: [], grants: [] }, formerAt: release.revision.stamp };
  }

  /** True if the release was for none of the targets that have files. */
  #isApart(release: KnownRelease): boolean {
    return !isForAllHosts(this.history, release) &&
      !this.hosts.some(({ member, present }) => present && release.targets?.includes(member));
  }

  /** True if every target with files has one that was not sent to all the remaining hosts of the release. */
  #hasDiverged({ targets = [] }: KnownRelease, rebuilt: string): boolean {
    const { hosts, away } = this.history;
    const group = targets.filter((member) => hosts.has(member) || away.includes(member));
    // The release does not list a host that was down at the time.
    if (this.releases.some(({ targets }) => targets?.includes(rebuilt))) group.push(rebuilt);
    const sets = [...new Map(this.hosts.map(({ runs, present }) => [runs.at(-1)?.files, present])).values()]
      .flatMap((present) => present ? this.complete(present, [present]) : []);
    return sets.length > 0 &&
      sets.every((set) => group.some((member) => ungrantedFiles(member, set).length > 0));
  }

  get #runs(): PastRun[] {
    return [...this.history.hosts.values(), ...this.history.others].flatMap(({ runs }) => runs);
  }
}
