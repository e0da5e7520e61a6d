/** Message fragments that the library, the doctor and the history look for in other modules' messages. */

// The library derives its error codes from these fragments (see library/error_codes.ts). Other members send and
// match them too, so they must not change.
export const NO_LIVE_MEMBER = "There is no live member";
export const TOO_MANY = "too many";
export const queryLimitText = (limit: number | string): string => `More than ${limit} queries`;
export const RESPONSE_TOO_LARGE = "response exceeds limit";
export const PAYLOAD_TOO_LARGE = "A payload of";
export const AFTER_SHUTDOWN = "after Shutdown";
export const AFTER_LEAVE = "after Leave or Shutdown";
export const SHUT_DOWN = "shut down";

// The library prints log lines that start with these fragments even without a `log` callback (see library/library_log.ts).
export const LOST_RESPONSE = "Lost the response";
export const NO_NAME_VOTES = "No member voted on which agent owns the name";
export const SNAPSHOT_IGNORED = "Ignoring the snapshot";
export const UNSAVED_CHANGES = "The latest changes to";

// The doctor and the history match these fragments. Peers and stored histories have them, so don't reword them.
/** Starts the failure message of a host that cannot get a version's files from any other member. */
export const NO_FILE_SOURCE = "no live member";
/** Starts the failure message of a host that is waiting for a secret. */
export const NO_SECRET_SOURCE = "no live host has a copy of";
/** In the failure message of a host that refuses files until its handler has a `secrets` key. */
export const MAY_BE_SECRET = "and one may be a secret";
/** Ends the error for a user's file that has the name of a state file. */
export const FOREIGN_FILE_TEXT =
  "the name is reserved for the agent's state, but the file holds something else";
/** Starts the summary of a rollout in which every target succeeded or was skipped. */
export const ROLLOUT_DONE = "Done";
/** Starts a finding about the handler for an event. */
export const HANDLER_PREFIX = "The handler of ";
