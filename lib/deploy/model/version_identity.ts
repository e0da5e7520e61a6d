/** Tells versions apart. Two deployments with the same payload are different versions if their files differ. */
import type { RunSummary } from "./inventory.ts";

export interface VersionIdentity {
  /** The text that stands for the payload. See `versionOf`. */
  readonly version: string;
  /** The id of the set of files; "" for none. */
  readonly files: string;
}

/** A run, a lease or a request, as messages and files have it. Both fields can be missing there. */
interface Versioned {
  readonly version?: string | undefined;
  readonly files?: string | undefined;
}

/** No version contains a line end. */
const KEY_SEPARATOR = "\n";

export function identityOf({ version = "", files = "" }: Versioned): VersionIdentity {
  return { version, files };
}

export function isSameIdentity(a: VersionIdentity, b: VersionIdentity): boolean {
  return a.version === b.version && a.files === b.files;
}

/** The identity as one text, for the key of a map. A saved roll-out has such keys, so their form must not change. */
export function identityKey({ version, files }: VersionIdentity): string {
  return files ? version + KEY_SEPARATOR + files : version;
}

export function decodeIdentityKey(key: string): VersionIdentity {
  const [version, files] = key.split(KEY_SEPARATOR);
  return identityOf({ version, files });
}

/** Such as `v2`, or `v2@3fa9c1d2` if one of the others has the same payload with other files. */
export function labelOf(identity: VersionIdentity, others: readonly VersionIdentity[]): string {
  const { version, files } = identity;
  const isAmbiguous = others.some((other) => other.version === version && !isSameIdentity(other, identity));
  return files !== "" && isAmbiguous ? `${version}@${files}` : version;
}

/** The identities that a user can mean with a word: a version, the id of a set, or both as in a label. */
export function meantBy(word: string, identities: readonly VersionIdentity[]): VersionIdentity[] {
  const exact = identities.find((identity) => identityKey(identity) === word);
  if (exact !== undefined) return [exact];
  return identities.filter(({ version, files }) =>
    files !== "" && [version, files, `${version}@${files}`].includes(word)
  );
}

/**
 * A host that takes no files records none. Its run gets the set of the run with the same payload that is nearest in
 * time, so that one roll-out is one version on all its targets.
 * @returns a function that completes one of these runs.
 */
export function completing(runs: readonly RunSummary[]): <T extends RunSummary>(run: T) => T {
  const byVersion = Map.groupBy(runs.filter(({ files }) => files), ({ version }) => version);
  return (run) => {
    const others = run.files ? undefined : byVersion.get(run.version);
    if (others === undefined) return run;
    const distance = ({ ageMs }: RunSummary) => Math.abs(ageMs - run.ageMs);
    return {
      ...run,
      files: others.reduce((best, other) => distance(other) < distance(best) ? other : best).files,
    };
  };
}

/** The runs of each host, with the keys of their identities instead of their versions. */
export function identified(histories: ReadonlyMap<string, readonly RunSummary[]>): Map<string, RunSummary[]> {
  const withFiles = [...histories.values()].flat().filter(({ files }) => files);
  const complete = completing(withFiles);
  const identify = (run: RunSummary, index: number, runs: readonly RunSummary[]) => {
    if (run.version === undefined) return run;
    // A host's first run of a payload belongs to a set that existed by then, if there is one. It cannot belong to a
    // later set, because -skip-current skips a host that has the payload and takes no files.
    const isFirst = !run.files && runs.findLastIndex(({ version }) => version === run.version) === index;
    const known = isFirst ? completing(withFiles.filter(({ ageMs }) => ageMs >= run.ageMs))(run) : run;
    return { ...run, version: identityKey(identityOf(complete(known))) };
  };
  return new Map(Array.from(histories, ([member, runs]) => [member, runs.map(identify)]));
}
