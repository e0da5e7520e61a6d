/** The licenses that the runtime's Rust crates may have. */

/**
 * SPDX identifiers, in order of preference: if a crate offers a choice, the first match applies. Each license requires
 * at most a copy of its text and notices, except those in {@linkcode SOURCE_LICENSES}.
 */
export const REVIEWED_LICENSES: readonly string[] = [
  "MIT",
  "ISC",
  "BSD-2-Clause",
  "BSD-3-Clause",
  "0BSD",
  "MIT-0",
  "Zlib",
  "BSL-1.0",
  "Apache-2.0",
  "Apache-2.0 WITH LLVM-exception",
  "Unicode-3.0",
  "Unicode-DFS-2016",
  "CC0-1.0",
  "CDLA-Permissive-2.0",
  "bzip2-1.0.6",
  "MPL-2.0",
];

/** These licenses also require us to say where the source code is. */
export const SOURCE_LICENSES: readonly string[] = ["MPL-2.0"];

export const REVIEW_ADVICE = "If it allows us to ship the executable, meet its terms, " +
  "and add it to scripts/build/notices/reviewed_licenses.ts. Otherwise, release with another version of Deno";
