/** Works out which file sets each host runs or was last sent. `-keep-files` may give a host only files from these sets. */
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { byRevision, isGoodRun, type KnownRelease, type PastRun } from "../model/release.ts";
import { isSameRevision } from "../../retained/revision.ts";
import { type DeploymentHistory, isForAllHosts, lastRunOf, releaseOf } from "../rollback/history.ts";
import { hasEndedWell, isInEffect, outcomesOf, type SentVersion } from "../rollback/outcomes.ts";

export type HostSet = Pick<PastRun, "version" | "files" | "revision">;

interface SentSet extends SentVersion {
  /** True if the host got this set, or has to catch up to it. Either way, its earlier sets no longer matter. */
  readonly isCertain?: boolean;
}

export class HostSets {
  readonly #history: DeploymentHistory;
  readonly #releases: readonly KnownRelease[];
  /** The releases that worked on a live host, even if they failed elsewhere. */
  readonly #working: ReadonlySet<KnownRelease | undefined>;

  /** @param releases the releases that precede the command, oldest first. */
  constructor(history: DeploymentHistory, releases: readonly KnownRelease[]) {
    const runs = history.hosts.values().flatMap((host) => host.runs);
    this.#history = history;
    this.#releases = releases;
    this.#working = new Set(runs.filter(isGoodRun).map((run) => releaseOf(run, releases)));
  }

  /**
   * @param holder the host whose files would be kept.
   * @returns an empty list for a new host, which accepts any files.
   */
  of(member: string, holder: string): HostSet[] {
    const host = this.#history.hosts.get(member);
    const run = host && lastRunOf(host);
    if (!run?.files) return this.#fromReleases(member, holder);
    const finished = this.#releases.filter((each) => hasEndedWell(each) && this.wasSent(each, member));
    const sent = this.#inEffect(member, finished).at(-1);
    // A broken host that could not roll back must not block the others.
    const isStuck = run.isTakenBack && !host!.isCurrent;
    return sent && (isStuck || !run.revision || isNewer(sent.revision, run.revision)) ? [run, sent] : [run];
  }

  /** The runs that followed the host's last good one, if that had this set. */
  failedSince(member: string, files: string): HostSet[] {
    const runs = this.#history.hosts.get(member)?.runs ?? [];
    const lastGood = runs.findLastIndex(isGoodRun);
    return runs[lastGood]?.files === files ? runs.slice(lastGood + 1) : [];
  }

  wasSent(release: KnownRelease, member: string): boolean {
    const { targets = [], away = [] } = release;
    return isForAllHosts(this.#history, release) || targets.includes(member) || away.includes(member);
  }

  /** For a host that is down or has no records: the last set that it got, and the sets that it was sent since. */
  #fromReleases(member: string, holder: string): HostSet[] {
    const targeted = this.#releases.filter(({ files, targets }) => files && targets?.includes(member));
    // Only being a target shows that a member has a handler at all.
    if (targeted.length === 0) return [];
    // A release omits lists that are too long, so it may have included the member.
    const releases = this.#releases.filter((each) =>
      this.wasSent(each, member) || !each.targets || !each.away
    )
      .map((each) => ({
        ...each,
        isCertain: this.#hasReached(each, member, holder),
        works: this.#working.has(each),
      }))
      .filter((each) => each.isCertain || each.works || hasEndedWell(each));
    const repairs = outcomesOf(this.#history).filter((each) =>
      each.kind === "succeeded" && each.hasSelected(member)
    )
      .flatMap(({ mark, revision }) => mark.versions.map((each) => ({ ...each, revision })));
    const sent = this.#inEffect(member, [...releases, ...repairs]);
    // Even a release that never began shows that the host is meant to have other files than the holder.
    if (sent.length === 0) return targeted.filter(({ targets }) => !targets!.includes(holder)).slice(-1);
    return sent.slice(Math.max(0, sent.findLastIndex(({ isCertain }) => isCertain)));
  }

  /** Adds the retained version, and drops what was rolled back. The result is ordered oldest first. */
  #inEffect(member: string, sent: readonly SentSet[]): SentSet[] {
    const { value } = this.#history;
    return [...sent, ...value ? [{ ...value, isCertain: true }] : []]
      .filter((each) => each.files && isInEffect(this.#history, each, member)).sort(byRevision);
  }

  /**
   * Targets start in their listed order, so a failed release worked on the hosts before its last failed one. A host on
   * which it failed must not block the others while it is down, unless the release was meant to set it apart.
   */
  #hasReached({ revision, targets = [] }: KnownRelease, member: string, holder: string): boolean {
    if (!targets.includes(member)) return false;
    const { failedHosts, wasStopped } = outcomesOf(this.#history)
      .find((each) => each.kind === "failed" && isSameRevision(each.revision, revision)) ?? {};
    if (failedHosts === undefined) return true;
    if (failedHosts.includes(member)) return !wasStopped && !targets.includes(holder);
    return targets.slice(targets.indexOf(member)).some((each) => failedHosts.includes(each));
  }
}
