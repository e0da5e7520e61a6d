/**
 * Stops `-keep-files` from releasing a file, such as a staging secret, to hosts that it was never meant for. A live
 * host protects itself by reporting a different version. This check covers the hosts that cannot report one.
 */
import { listNames } from "../../base/human_text.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base } from "../file_sets/command_upload.ts";
import { isGoodRun, type KnownRelease } from "../model/release.ts";
import { identityOf, isSameIdentity } from "../model/version_identity.ts";
import {
  type DeploymentHistory,
  isForAllHosts,
  knows,
  quoted,
  releaseOf,
  targetsOf,
} from "../rollback/history.ts";
import { hasEndedWell, hasNotBegun, isInEffect } from "../rollback/outcomes.ts";
import { fileFlags, filesText } from "./payload_files.ts";

export interface KeptFiles {
  readonly base: Base;
  /** The files of the base that the command does not replace. */
  readonly names: readonly string[];
  /** True for `-retain`, which also reaches hosts outside the selection. */
  readonly retains: boolean;
}

/**
 * @param releases the releases that precede the command, oldest first.
 * @returns the refusal, if an absent or rebuilt host would get a kept file that was meant only for other hosts.
 */
export function foreignFilesText(
  history: DeploymentHistory,
  releases: readonly KnownRelease[],
  kept: KeptFiles,
): string | undefined {
  const { base, names, retains } = kept;
  const members = [...emptyHosts(history), ...retains ? history.away : history.absent];
  if (members.length === 0) return undefined;
  const ownership = new FileOwnership(history, releases, kept);
  const foreign = names.flatMap((file) => {
    const leftOut = ownership.leftOut(file, members);
    return leftOut.length === 0 ? [] : { file, leftOut };
  });
  if (foreign.length === 0) return undefined;
  const files = foreign.map(({ file }) => file);
  const hosts = listNames([...new Set(foreign.flatMap(({ leftOut }) => leftOut))]);
  return `${hosts} could get the ${filesText(files)} of ${quoted(base)}, which went only to other hosts. ` +
    `Add ${fileFlags(files)}, or select the hosts with that version${retains ? " and omit -retain" : ""}`;
}

function emptyHosts({ hosts }: DeploymentHistory): string[] {
  return [...hosts.values()].filter(({ takesFiles, runs }) => takesFiles && runs.length === 0).map((
    { member },
  ) => member);
}

/**
 * A kept file belongs to a member if the base was released to that member, or if the last release that gave the member
 * a file of that name is a _carrier_: a release whose set has the same copy of the file as the base.
 */
class FileOwnership {
  readonly #history: DeploymentHistory;
  readonly #releases: readonly KnownRelease[];
  readonly #kept: KeptFiles;
  readonly #hasEmptyHost: boolean;
  /** The releases that worked on a selected host and were not rolled back there, even if they failed elsewhere. */
  readonly #working: ReadonlySet<KnownRelease | undefined>;

  constructor(history: DeploymentHistory, releases: readonly KnownRelease[], kept: KeptFiles) {
    this.#history = history;
    this.#releases = releases;
    this.#kept = kept;
    this.#hasEmptyHost = emptyHosts(history).length > 0;
    const begun = releases.filter((release) => !hasNotBegun(history, release));
    const runs = history.hosts.values().flatMap((host) => host.runs);
    this.#working = new Set(
      runs.filter((run) => isGoodRun(run) && run.intent === "release").map((run) => releaseOf(run, begun)),
    );
  }

  /** The members that the base's copy of this file does not belong to. */
  leftOut(file: string, members: readonly string[]): string[] {
    const { base } = this.#kept;
    const sets = this.#setsWith(file, base.files);
    const carriers = this.#releases.filter(({ files = "" }) => sets.includes(files));
    if (carriers.length === 0) return [];
    return members.filter((member) => {
      const given = carriers.filter((release) => this.#gives(release, member));
      if (given.some(({ files }) => files === base.files)) return false;
      if (given.length === 0) return !this.#isNew(member, file, carriers);
      return this.#releases.slice(this.#releases.indexOf(given.at(-1)!)).some((release) =>
        !carriers.includes(release) && this.#replaces(release, file, member)
      );
    });
  }

  /** Ignores a carrier that worked nowhere or was rolled back, because it may have targeted the wrong hosts. */
  #gives(release: KnownRelease, member: string): boolean {
    const history = this.#history;
    if (history.value !== undefined && isSameIdentity(history.value, identityOf(release))) return true;
    if (!this.#isMeantFor(release, member)) return false;
    const isWorking = this.#working.has(release);
    if (isWorking && release.files === this.#kept.base.files) return true;
    return (isWorking || release.isPromoted || hasEndedWell(release)) && isInEffect(history, release, member);
  }

  /** Even a failed release shows that a member has its own file, if it left out the host that holds the base. */
  #replaces(release: KnownRelease, file: string, member: string): boolean {
    return release.namedFiles?.includes(file) === true && this.#isMeantFor(release, member) &&
      isInEffect(this.#history, release, member) &&
      (hasEndedWell(release) || !this.#isMeantFor(release, this.#kept.base.holder));
  }

  #isMeantFor(release: KnownRelease, member: string): boolean {
    // If a release does not list the selected hosts that were down, assume that it included the member, unless a live
    // host with no runs is about to get the files.
    return isForAllHosts(this.#history, release) || (release.targets?.includes(member) ?? true) ||
      (release.away?.includes(member) ?? !this.#hasEmptyHost);
  }

  /**
   * True if no release distinguishes the member from the hosts that have the file. That is, every release that targeted
   * the member either kept the same file, or also targeted one of those hosts and never started on the member.
   */
  #isNew(member: string, file: string, carriers: readonly KnownRelease[]): boolean {
    const host = this.#history.hosts.get(member);
    const owners = targetsOf(carriers);
    const keepsFile = ({ files }: KnownRelease) =>
      this.#setsWith(file, files).slice(1).some((set) => carriers.some((each) => each.files === set));
    const isSharedAttempt = (release: KnownRelease) =>
      host !== undefined && knows(host, release) && isNewer(release.revision, carriers[0]!.revision) &&
      release.targets!.some((target) => owners.has(target));
    return this.#releases.filter(({ targets }) => targets?.includes(member))
      .every((release) => keepsFile(release) || isSharedAttempt(release));
  }

  /** The IDs of the sets that `-keep-files` carried a file through, from `newest` back to the set that added it. */
  #setsWith(file: string, newest: string | undefined): string[] {
    const sets: string[] = [];
    for (let set = newest; set && !sets.includes(set);) {
      sets.push(set);
      const first = this.#releases.find((release) => release.files === set);
      if (first?.namedFiles?.includes(file) !== false) break;
      set = first.keptFrom ?? this.#setBefore(first);
    }
    return sets;
  }

  /**
   * Leaders before version 1.9.0 did not record the base, so use the set that last worked on the targets, if they all
   * agree.
   */
  #setBefore({ revision, targets }: KnownRelease): string | undefined {
    const { hosts, others } = this.#history;
    const sets = [...hosts.values(), ...others]
      .filter(({ member }) => targets?.includes(member) ?? member === this.#kept.base.holder)
      .flatMap(({ runs }) =>
        runs.findLast((run) => run.state === "ok" && run.revision && isNewer(revision, run.revision))
          ?.files ?? []
      );
    return new Set(sets).size === 1 ? sets[0] : undefined;
  }
}
