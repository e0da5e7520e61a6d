/**
 * Reasons why a request (a query to a single member) can go unanswered. When a member reports that it will not respond,
 * its explanation starts with one of these strings. See protocol.md D.5.
 */
export const RequestFault = {
  noHandler: "it has no handler",
  busy: "too many queries wait for its handler",
  failed: "its handler has failed",
  declined: "its handler has given no answer",
} as const;

/** The reason for not responding is truncated to this length, so that it fits in a datagram. */
export const REASON_LENGTH_MAX = 200;

/** True if `reason` says that the member's handler failed, as opposed to its response being lost. */
export function isHandlerFailure(reason: string): boolean {
  return reason.startsWith(RequestFault.failed);
}
