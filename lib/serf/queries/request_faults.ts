/**
 * Reasons why a request (a query to a single member) can go unanswered. The reason given in a decline starts with one
 * of these strings. See protocol.md D.5.
 */
export const RequestFault = {
  noHandler: "it has no handler",
  busy: "too many queries wait for its handler",
  failed: "its handler has failed",
  declined: "its handler has given no answer",
} as const;

/** Decline reasons are truncated to this length, so that they fit in a datagram. */
export const REASON_LENGTH_MAX = 200;

/** True if the member's handler failed, leaving no response to send. Any other reason means a response was lost. */
export function isHandlerFailure(reason: string): boolean {
  return reason.startsWith(RequestFault.failed);
}
