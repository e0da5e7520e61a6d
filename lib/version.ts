/** The version of this build, and the versions that it works with. */

export const RELEASE = "3.0.0";

/** The previous release. Its agents work in one cluster with this one, and agents of earlier releases do not. */
export const OLDEST_SUPPORTED = "2.0.0";

/** `scripts/build/executable/parts.ts` replaces this placeholder by the commit. */
const COMMIT_STAMP = "@@SERF_COMMIT@@";

/**
 * The commit from which the program was built. `+CHANGES` follows if there were uncommitted changes. `unknown` if the
 * program runs from its source.
 */
export const COMMIT: string = COMMIT_STAMP.startsWith("@@") ? "unknown" : COMMIT_STAMP;

export function isSupported(version: string): boolean {
  return !isBefore(version, OLDEST_SUPPORTED);
}

/** Compares versions such as `1.10.0` numerically. "" comes before any other version. */
export function isBefore(version: string, other: string): boolean {
  const numbersOf = (text: string) => text.split(".").map((part) => parseInt(part) || 0);
  const own = numbersOf(version);
  return (numbersOf(other).map((number, i) => (own[i] ?? 0) - number).find(Boolean) ?? 0) < 0;
}
