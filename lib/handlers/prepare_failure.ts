/** The failure of a handler's `prepare`. Earlier agents know no cause for it, so its text identifies it. */

const PREFIX = "it could not prepare this version: ";

/** For a run that had already passed the point at which signatures are checked. */
export const UNVERIFIED_TEXT =
  "it counts as not signed, because the handler's 'signers' changed during the run. Roll it out again";

/** @param failure such as `exit status 1: syntax error`. The exit status stays only if the command has printed nothing. */
export function prepareFailure(failure: string): string {
  return PREFIX + failure.replace(/^exit status \d+: /, "");
}

export function isPrepareFailure(failure: string): boolean {
  return failure.startsWith(PREFIX);
}
