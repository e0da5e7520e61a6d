/**
 * Builds and recognizes the error message for a failed `prepare` command. A host's result has no code for this failure,
 * so the message is the only way to identify it.
 */

const PREFIX = "it could not prepare this version: ";

/** For a run that needs a signature after a reload or a tag change, but can no longer be verified. */
export const UNVERIFIED_TEXT =
  "it is treated as not signed, because the handlers changed during the run. Roll it out again";

/** @param failure such as `exit status 1: syntax error`. The exit status is kept only if there was no output. */
export function prepareFailure(failure: string): string {
  return PREFIX + failure.replace(/^exit status \d+: /, "");
}

export function isPrepareFailure(failure: string): boolean {
  return failure.startsWith(PREFIX);
}
