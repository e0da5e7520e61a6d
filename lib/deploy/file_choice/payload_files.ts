/** Stops `-keep-files` from mixing versions, such as redeploying v1 with the archive that was sent for v2. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { isFileName } from "../../transfer/file_set.ts";
import type { Base } from "../file_sets/command_upload.ts";
import { fileFlags, filesText } from "../model/advised_command.ts";
import { codeIn, lineageOf, namesIn, type Origins } from "../model/origins.ts";
import { belongsTo, type KnownRelease } from "../model/release.ts";
import { identityOf } from "../model/version_identity.ts";
import { type DeploymentHistory, quoted, targetsOf, wasTarget } from "../rollback/history.ts";

/** The set of a reused payload. */
export interface OwnSet extends Base {
  readonly release: KnownRelease;
  /** The unnamed files that were sent to all targets with this payload. The command sends them again. */
  readonly names: readonly string[];
  /** The unnamed files that only some targets were sent. The command promotes those that are code. */
  readonly promoted: readonly string[];
}

/** How a payload's earlier releases affect a command that uses `-keep-files`. */
export interface PayloadFiles {
  /** The files that were previously sent to a target with this payload, but that the command does not supply. */
  readonly missing: readonly string[];
  /** The selected hosts that were sent this payload, and are down. */
  readonly absent: readonly string[];
  /** Like `missing`, but for releases of this payload that went only to other hosts. */
  readonly missingElsewhere: readonly string[];
  /** The last release of this payload that gave files only to other hosts. */
  readonly elsewhere: KnownRelease | undefined;
  /** The payload's own file set, if that was the last release for all targets and at least one started deploying it. */
  readonly ownSet: OwnSet | undefined;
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
  // A selected host counts even while it is down, because the command is meant for it too.
  const sentTo = targetsOf(own);
  const absent = history.absent.filter((member) => sentTo.has(member));
  const { selected = [], foreign = [] } = Object.groupBy(
    own,
    (release) =>
      reached(release) > 0 || release.targets?.some((member) => absent.includes(member))
        ? "selected"
        : "foreign",
  );
  const missing = unnamedFiles(selected, named);
  const names = unnamedFiles(own.filter((release) => reached(release) === hosts.length), named);
  const promoted = missing.filter((name) => !names.includes(name));
  return {
    missing,
    absent,
    missingElsewhere: unnamedFiles(foreign, named),
    elsewhere: foreign.findLast(({ files }) => files),
    ownSet: holder && { ...identityOf(last!), holder: holder[0], release: last!, names, promoted },
  };
}

/**
 * The base's files that the payload's code has replaced on other hosts. Keeping them would give the old code a new
 * label. If the command sends some of the code, the rest may be those hosts' secrets, so the result is empty.
 * @param sent the origins of the release's set. If no live member knows them, any file that it named may be such code.
 */
export function outdatedFiles(
  base: Origins,
  { version, namedFiles = [] }: KnownRelease,
  sent: Origins | undefined,
  named: readonly string[],
): string[] {
  const code = sent === undefined
    ? namedFiles.filter((name) => name !== SIGNATURE_FILE)
    : codeIn(sent, version).map(({ name }) => name);
  if (code.some((name) => named.includes(name))) return [];
  const isReplaced = (name: string) =>
    sent === undefined ||
    namesIn(sent).includes(name) && lineageOf(sent, name).replaces.includes(lineageOf(base, name).key);
  return namesIn(base).filter((name) => code.includes(name) && isReplaced(name)).sort();
}

/** @param otherwise what to do instead, if the files are secrets of hosts that cannot be asked. */
export function missingFilesText(version: string, missing: readonly string[], otherwise = ""): string {
  const [payload, files] = [quoted({ version, files: "" }), filesText(missing)];
  const flags = fileFlags(missing).join(" ");
  return `${payload} was sent with its own ${files}, which -keep-files would take from another version. Add ${flags}` +
    (otherwise && `. If that would spread another host's secret, ${otherwise}`);
}

export function otherFilesWarning(version: string, missing: readonly string[], base: Base): string {
  const [payload, files] = [quoted({ version, files: "" }), filesText(missing)];
  return `${payload} was sent to other hosts with its own ${files}. These targets keep their files from ${
    quoted(base)
  }`;
}

/** The files that these releases named, and that the command does not name. */
function unnamedFiles(releases: readonly KnownRelease[], named: readonly string[]): string[] {
  const names = new Set(releases.flatMap(({ namedFiles = [] }) => namedFiles));
  return [...names].filter((name) => isFileName(name) && !named.includes(name)).sort();
}
