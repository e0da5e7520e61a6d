/** The version of this build. */

export const RELEASE = "1.11.6";

/** `scripts/build/executable/parts.ts` replaces this placeholder by the commit. */
const COMMIT_STAMP = "@@SERF_COMMIT@@";

/**
 * The commit from which the program was built. `+CHANGES` follows if there were uncommitted changes. `unknown` if the
 * program runs from its source.
 */
export const COMMIT: string = COMMIT_STAMP.startsWith("@@") ? "unknown" : COMMIT_STAMP;
