/** Defines how far back a host can roll back. */

/** The number of good versions that a host keeps in its records, no matter how many other runs follow. */
export const GOOD_VERSIONS_MAX = 10;

/**
 * The default and maximum for `files_versions_kept`, which does not count the current version. The maximum follows from
 * the record limit, because files are useless without their record.
 */
export const VERSIONS_KEPT_DEFAULT = 2;
export const VERSIONS_KEPT_MAX = GOOD_VERSIONS_MAX - 1;
