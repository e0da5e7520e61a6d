/** Defines how far back a host can roll back. */

/** This many good versions stay in a host's records, however many other runs follow. */
export const GOOD_VERSIONS_MAX = 10;

/** For `files_versions_kept`, which does not count the current version. Files are useless without their record. */
export const VERSIONS_KEPT_DEFAULT = 2;
export const VERSIONS_KEPT_MAX = GOOD_VERSIONS_MAX - 1;
