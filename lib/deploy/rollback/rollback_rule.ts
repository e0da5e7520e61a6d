/**
 * Decides which hosts a rollback may give a version's files. A host must have run them, or else they must have been sent
 * to it or to all hosts, and must not replace files of its own. What the records don't show counts as not meant.
 */
import { lineageOf } from "../model/origins.ts";
import type { KnownRelease, PastRun } from "../model/release.ts";
import { identityOf, type VersionIdentity } from "../model/version_identity.ts";
import {
  type DeploymentHistory,
  isForAllHosts,
  lastRunOf,
  type MemberHistory,
  releasesOf,
  wasTarget,
} from "./history.ts";
import { leftOutTest } from "./left_out.ts";
import { getsNoOutcome, hasEndedWell } from "./outcomes.ts";

export class RollbackRule {
  /** True if the version was retained, or has succeeded without a filter. */
  readonly isForAll: boolean;
  readonly #history: DeploymentHistory;
  readonly #version: VersionIdentity;
  readonly #releases: readonly KnownRelease[];
  readonly #successes: readonly KnownRelease[];
  readonly #limited: PastRun["limited"];
  /** The sets that were for all hosts, or that a host has had as well as the version. */
  readonly #shared: ReadonlySet<string | undefined>;

  constructor(history: DeploymentHistory, version: VersionIdentity) {
    const members = [...history.hosts.values(), ...history.others];
    const retained = new Set([
      history.value?.files,
      ...members.flatMap(({ runs }) => runs.filter(({ intent }) => intent === "catch-up")).map(({ files }) =>
        files
      ),
    ]);
    this.#history = history;
    this.#version = version;
    this.#releases = releasesOf(history);
    const own = this.#releases.filter(({ files }) => files === version.files);
    this.#successes = own.filter((each) => each.isPromoted || hasEndedWell(each) && !isEvent(each));
    this.isForAll = retained.has(version.files) ||
      this.#successes.some((each) => isForAllHosts(history, each));
    const general = this.#releases.filter((each) => !isEvent(each) && isForAllHosts(history, each));
    const peers = members.filter((member) => this.#hasRun(member)).flatMap(({ runs }) => runs);
    this.#limited = peers.findLast(({ files, limited }) => files === version.files && limited)?.limited;
    this.#shared = new Set([...retained, ...[...general, ...peers].map(({ files }) => files)]);
  }

  /** @param keepsUpdates true with `-keep-files`. */
  allows(host: MemberHistory, keepsUpdates: boolean): boolean {
    if (this.#version.files === "" || !host.takesFiles || this.#hasRun(host)) return true;
    const own = [lastRunOf(host), host.runs.findLast(({ state }) => state === "ok")];
    const present = own[0]?.origins;
    // For example, a secret was rotated zone by zone before the host joined.
    const staysOrIsCommon = present && !leftOutTest(this.#history, this.#version)(host.member) &&
      this.#limited?.every(({ name, key }) =>
        lineageOf(present, name).key === key || keepsUpdates && lineageOf(present, name).updatedAt
      );
    return (staysOrIsCommon || this.wasSentTo(host.member)) &&
      own.every((run) => this.isShared(identityOf(run ?? {})));
  }

  wasSentTo(member: string): boolean {
    const host = this.#history.hosts.get(member);
    return this.isForAll ||
      this.#successes.some((release) =>
        release.away?.includes(member) ||
        (host ? wasTarget(member, host, release) : release.targets?.includes(member))
      );
  }

  /** False if this version's files may be a host's own. */
  isShared({ files }: VersionIdentity): boolean {
    return files === "" || this.#shared.has(files);
  }

  #hasRun({ runs }: MemberHistory): boolean {
    return runs.some(({ files }) => files === this.#version.files);
  }
}

/** An event selects all hosts, but each one chooses its own files. */
function isEvent(release: KnownRelease): boolean {
  return getsNoOutcome(release) && release.isSelection === false;
}
