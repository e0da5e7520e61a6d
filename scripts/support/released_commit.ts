/** The commit of the last release, 1.11.6. Tests compare the program with it, and run both in one cluster. */
export const RELEASED_COMMIT = "884fd8b2";
