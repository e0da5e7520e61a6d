/** Identifies a version by its payload and its files. Changing either one produces a different version. */

export interface VersionIdentity {
  /** The text that stands for the payload. See `versionOf`. */
  readonly version: string;
  /** The id of the set of files; "" for none. */
  readonly files: string;
}

/** A run, a lease or a request, as messages and files have it. Both fields can be missing there. */
export interface Versioned {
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

/** True if both can be one version. A host that takes no files records none, so "" fits every set. */
export function isCompatible(a: VersionIdentity, b: VersionIdentity): boolean {
  return a.version === b.version && (a.files === b.files || a.files === "" || b.files === "");
}

/** Each identity once, in the order of their first appearances. */
export function distinct(identities: readonly VersionIdentity[]): VersionIdentity[] {
  return [...new Map(identities.map((identity) => [identityKey(identity), identity])).values()];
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

/** The field `label` of a message. It is missing where the version alone is clear. */
export function labelField(
  identity: VersionIdentity,
  others: readonly VersionIdentity[],
): { readonly label?: string } {
  const label = labelOf(identity, others);
  return label === identity.version ? {} : { label };
}

/** The identities that a user can mean with a word: a version, the id of a set, or both as in a label. */
export function meantBy(word: string, identities: readonly VersionIdentity[]): VersionIdentity[] {
  const exact = identities.find((identity) => identityKey(identity) === word);
  if (exact !== undefined) return [exact];
  return identities.filter(({ version, files }) =>
    files !== "" && [version, files, `${version}@${files}`].includes(word)
  );
}
