/**
 * Safety checks for `-keep-files`, which reuses files from an earlier version. These pure functions catch two mistakes:
 * - Accidentally undoing a newer change.
 * - Mixing versions, such as redeploying v1 with a file that was uploaded with `-file` for v2.
 */
import { isFileName } from "../../transfer/file_set.ts";
import { listNames } from "../../base/human_text.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base } from "../file_sets/command_upload.ts";
import { belongsTo, byRevision, isGoodRun, type KnownRelease } from "../model/release.ts";
import { identityOf, isCompatible, isSameIdentity, type Versioned } from "../model/version_identity.ts";
import { type DeploymentHistory, quoted, releaseOf, wasTarget } from "../rollback/history.ts";
import { hasVersion } from "../rollback/routes.ts";

/** How a payload's earlier releases affect a command that uses `-keep-files`. */
export interface PayloadFiles {
  /** The files that were previously sent to a target with this payload, but that the command does not supply. */
  readonly missing: readonly string[];
  /** Like `missing`, but for releases of this payload that went only to other hosts. */
  readonly missingElsewhere: readonly string[];
  /** The payload's own file set, if that was the last release for all targets and at least one started deploying it. */
  readonly ownSet: Base | undefined;
}

/**
 * @param releases the releases that precede the command, oldest first.
 * @param named the files that the command names.
 */
export function payloadFilesOf(
  history: DeploymentHistory,
  releases: readonly KnownRelease[],
  version: string,
  named: readonly string[],
): PayloadFiles {
  const hosts = [...history.hosts];
  const reached = (release: KnownRelease) =>
    hosts.filter(([member, host]) => release.isSelection === false || wasTarget(member, host, release))
      .length;
  const own = releases.filter((release) => release.version === version);
  const last = releases.findLast((release) => reached(release) > 0);
  const isForAll = last?.version === version && last.files !== undefined && reached(last) === hosts.length;
  const holder = isForAll
    ? hosts.find(([, { runs }]) => runs.some((run) => belongsTo(run, last)))
    : undefined;
  return {
    missing: unnamedFiles(own.filter((release) => reached(release) > 0), named),
    missingElsewhere: unnamedFiles(own.filter((release) => reached(release) === 0), named),
    ownSet: holder && { ...identityOf(last!), holder: holder[0] },
  };
}

/** A file change that some hosts started deploying, but that is not part of the base. */
export interface UnfinishedChange {
  readonly release: KnownRelease;
  readonly members: readonly string[];
  /** The files that the release named, and that the command does not name. */
  readonly files: readonly string[];
  /** True if a rollback of the release has yet to succeed on one of these hosts. */
  readonly isTakenBack: boolean;
}

/**
 * Finds the newest change that would be undone by keeping this base's files. The change may be a release that failed,
 * was stopped, reached only a canary, or has not been fully rolled back.
 * @param named the files that the command names.
 */
export function unfinishedChange(
  { hosts, value }: DeploymentHistory,
  releases: readonly KnownRelease[],
  base: Base,
  named: readonly string[],
): UnfinishedChange | undefined {
  const isBase = (each: Versioned) => isCompatible(identityOf(each), base);
  const baseRelease = releases.findLast(isBase);
  // Once the cluster is back on the base, a broken host that failed to roll back must not block the others.
  const isRestored = value !== undefined && isSameIdentity(value, base) ||
    hosts.values().some((host) => host.takesFiles && hasVersion(host, base));
  const takers = [...hosts.values()].filter(({ takesFiles }) => takesFiles);
  const changes = takers.flatMap(({ member, runs, isCurrent }) => {
    const [lastGood, lastBase] = [
      runs.findLastIndex(isGoodRun),
      runs.findLastIndex((run) => isGoodRun(run) && isBase(run)),
    ];
    return runs.flatMap((run, index) => {
      const release = releaseOf(run, releases);
      const isUndone = run.intent === "rollback" ||
        run.isTakenBack && (index < lastGood || isRestored && !isCurrent);
      if (release === undefined || index <= lastBase || isUndone || isBase(run)) return [];
      // A successful release stops being a canary once the host moves on, unless a rollback brings the release back.
      const hasMovedOn = index < lastGood && !isSameIdentity(identityOf(runs[lastGood]!), identityOf(run));
      if (release.hasSucceeded && hasMovedOn) return [];
      // A host that has never had the base may simply be behind.
      const isBehind = lastBase < 0 && baseRelease !== undefined &&
        isNewer(baseRelease.revision, release.revision);
      return isBehind || unnamedFiles([release], named).length === 0 ? [] : { member, release, run };
    });
  });
  const release = changes.map((change) => change.release).sort(byRevision).at(-1);
  const own = changes.filter((change) => change.release === release);
  return release && {
    release,
    members: [...new Set(own.map(({ member }) => member))],
    files: unnamedFiles([release], named),
    isTakenBack: own.some(({ run }) => run.isTakenBack),
  };
}

export function unfinishedChangeText(
  { release, members, files, isTakenBack }: UnfinishedChange,
  base: Base,
): string {
  const [version, hosts, what] = [quoted(identityOf(release)), listNames(members), filesText(files)];
  const flags = fileFlags(files);
  return isTakenBack
    ? `The rollback of ${version}, which was sent with the ${what}, is unfinished on ${hosts}, so it is not clear ` +
      `what to keep. Add ${flags}, or finish the rollback first`
    : `${version} delivered its own ${what} to ${hosts}, and keeping the files of ${
      quoted(base)
    } could undo that change. ` +
      `Add ${flags}, or first finish that deployment or roll it back`;
}

export function missingFilesText(version: string, missing: readonly string[]): string {
  const [payload, files] = [quoted({ version, files: "" }), filesText(missing)];
  const flags = fileFlags(missing);
  return `${payload} was sent with its own ${files}, which -keep-files would take from another version. Add ${flags}`;
}

export function otherFilesWarning(version: string, missing: readonly string[], base: Base): string {
  const [payload, files] = [quoted({ version, files: "" }), filesText(missing)];
  return `${payload} was sent to other hosts with its own ${files}. These targets keep their files from ${
    quoted(base)
  }`;
}

/** The files that these releases named, and that the command does not name. */
export function unnamedFiles(releases: readonly KnownRelease[], named: readonly string[]): string[] {
  const names = new Set(releases.flatMap(({ namedFiles = [] }) => namedFiles));
  return [...names].filter((name) => isFileName(name) && !named.includes(name)).sort();
}

/** For example, `files app and env`. */
export function filesText(names: readonly string[]): string {
  return `${names.length === 1 ? "file" : "files"} ${listNames(names)}`;
}

/** For example, `-file=app -file=env`. */
export function fileFlags(names: readonly string[]): string {
  return names.map((name) => `-file=${name}`).join(" ");
}
