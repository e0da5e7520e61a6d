/** Identifies a version by its payload and its files. Changing either one produces a different version. */

export interface VersionIdentity {
  /** The version string derived from the payload. See `versionOf`. */
  readonly version: string;
  /** The file set ID, or "" if there are no files. */
  readonly files: string;
}

/** A version, and the hosts that have it or will get it. */
export type VersionGroup = VersionIdentity & { readonly members: readonly string[] };

/** A run, lease or request as it appears on the wire or on disk, where either field may be missing. */
export interface Versioned {
  readonly version?: string | undefined;
  readonly files?: string | undefined;
}

/** A version never contains a newline. */
const KEY_SEPARATOR = "\n";

export function identityOf({ version = "", files = "" }: Versioned): VersionIdentity {
  return { version, files };
}

export function isSameIdentity(a: VersionIdentity, b: VersionIdentity): boolean {
  return a.version === b.version && a.files === b.files;
}

/** True if both could be the same version. A host that accepts no files records none, so "" matches any set. */
export function isCompatible(a: VersionIdentity, b: VersionIdentity): boolean {
  return a.version === b.version && (a.files === b.files || a.files === "" || b.files === "");
}

/** Removes duplicates, preserving the order of first appearance. */
export function distinct(identities: readonly VersionIdentity[]): VersionIdentity[] {
  return [...new Map(identities.map((identity) => [identityKey(identity), identity])).values()];
}

export function groupByVersion(hosts: Iterable<readonly [member: string, VersionIdentity]>): VersionGroup[] {
  const groups = Map.groupBy(hosts, ([, version]) => identityKey(version)).values();
  return Array.from(groups, (same) => ({ ...same[0]![1], members: same.map(([member]) => member) }));
}

/** Encodes an identity as a map key. Saved rollouts contain these keys, so the format must not change. */
export function identityKey({ version, files }: VersionIdentity): string {
  return files ? version + KEY_SEPARATOR + files : version;
}

export function decodeIdentityKey(key: string): VersionIdentity {
  const [version, files] = key.split(KEY_SEPARATOR);
  return identityOf({ version, files });
}

/** Returns a label such as `v2`, or `v2@3fa9c1d2` if one of `others` has the same payload but different files. */
export function labelOf(identity: VersionIdentity, others: readonly VersionIdentity[]): string {
  const { version, files } = identity;
  const isAmbiguous = others.some((other) => other.version === version && !isSameIdentity(other, identity));
  return files !== "" && isAmbiguous ? `${version}@${files}` : version;
}

/** Builds a message's `label` field, which is omitted if the version alone is unambiguous. */
export function labelField(
  identity: VersionIdentity,
  others: readonly VersionIdentity[],
): { readonly label?: string } {
  const label = labelOf(identity, others);
  return label === identity.version ? {} : { label };
}

/** Finds the identities that match the user's input: a version, a file set ID, or a label that combines both. */
export function meantBy(word: string, identities: readonly VersionIdentity[]): VersionIdentity[] {
  const exact = identities.find((identity) => identityKey(identity) === word);
  if (exact !== undefined) return [exact];
  return identities.filter(({ version, files }) =>
    files !== "" && [version, files, `${version}@${files}`].includes(word)
  );
}
