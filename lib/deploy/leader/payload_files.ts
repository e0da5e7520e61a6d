/**
 * Keeps `-keep-files` from putting the files of one payload under another. Each release records which files `-file` has
 * named, and these belong to its payload. The functions are pure.
 */
import { isFileName } from "../../files/file_set.ts";
import { listNames } from "../../health/text.ts";
import type { Base } from "../files/command_upload.ts";
import { belongsTo, type KnownRelease } from "../model/release.ts";
import { identityOf, isSameIdentity } from "../model/version_identity.ts";
import { type ClusterHistory, quoted, wasTarget } from "../rollback/history.ts";

/** What the earlier releases of a payload mean for a command with `-keep-files`. */
export interface PayloadFiles {
  /** The files that were named for this payload and one of the targets, and that the command does not name. */
  readonly missing: readonly string[];
  /** The same for its releases to other hosts. */
  readonly missingElsewhere: readonly string[];
  /** The set of the payload, if that was the last release of all targets, and one of them has begun it. */
  readonly ownSet: Base | undefined;
}

/**
 * @param releases those before the command, the oldest first.
 * @param named the files that the command names.
 */
export function payloadFilesOf(
  history: ClusterHistory,
  releases: readonly KnownRelease[],
  version: string,
  named: readonly string[],
): PayloadFiles {
  const hosts = [...history.hosts];
  const reached = (release: KnownRelease) =>
    hosts.filter(([member, host]) => release.isSelection === false || wasTarget(member, host, release))
      .length;
  const unnamed = (some: readonly KnownRelease[]) =>
    [...new Set(some.flatMap(({ namedFiles = [] }) => namedFiles))].filter((name) =>
      isFileName(name) && !named.includes(name)
    )
      .sort();
  const own = releases.filter((release) => release.version === version);
  const last = releases.findLast((release) => reached(release) > 0);
  const isForAll = last?.version === version && last.files !== undefined && reached(last) === hosts.length;
  const holder = isForAll
    ? hosts.find(([, { runs }]) => runs.some((run) => belongsTo(run, last)))
    : undefined;
  return {
    missing: unnamed(own.filter((release) => reached(release) > 0)),
    missingElsewhere: unnamed(own.filter((release) => reached(release) === 0)),
    ownSet: holder && { ...identityOf(last!), holder: holder[0] },
  };
}

/**
 * The targets seem to agree on the version of a canary while the other hosts are away. Its files must not spread to a new
 * host for that.
 * @returns the absent hosts that the release of this base has left out, if a target would newly get its files.
 */
export function leftOutBy(history: ClusterHistory, releases: readonly KnownRelease[], base: Base): string[] {
  const targets = releases.findLast((release) => isSameIdentity(identityOf(release), base))?.targets;
  if (targets === undefined || history.hosts.keys().every((member) => targets.includes(member))) return [];
  const isSelective = releases.every((release) =>
    release.isSelection || !isSameIdentity(identityOf(release), base)
  );
  const wasDeployedTo = (member: string) => releases.some((release) => release.targets?.includes(member));
  return isSelective
    ? history.absent.filter((member) => !targets.includes(member) && wasDeployedTo(member))
    : [];
}

export function missingFilesText(version: string, missing: readonly string[]): string {
  const [payload, files] = [quoted({ version, files: "" }), filesText(missing)];
  const flags = missing.map((name) => `-file=${name}`).join(" ");
  return `${payload} was sent with its own ${files}, which -keep-files would take from another version. Add ${flags}`;
}

export function otherFilesWarning(version: string, missing: readonly string[], base: Base): string {
  const [payload, files] = [quoted({ version, files: "" }), filesText(missing)];
  return `${payload} was sent to other hosts with its own ${files}. These targets keep their files from ${
    quoted(base)
  }`;
}

/** Such as `files app and env`. */
function filesText(names: readonly string[]): string {
  return `${names.length === 1 ? "file" : "files"} ${listNames(names)}`;
}
