/** The commit of the last release, 2.0.0. Tests compare the program with it, and run both in one cluster. */
export const RELEASED_COMMIT = "6424003e";
