/**
 * Error message prefixes that a member uses to explain why it will not answer a request. A request is a query to a
 * single member. See protocol.md D.5.
 */
export const RequestFault = {
  noHandler: "it has no handler",
  busy: "too many queries wait for its handler",
  failed: "its handler has failed",
  tooMuchOutput: "its handler printed more than",
  declined: "its handler has given no answer",
} as const;

/** Maximum length of a failure reason. Longer reasons are truncated to fit in a datagram. */
export const REASON_LENGTH_MAX = 200;

/** True if `reason` describes a handler failure rather than a lost response. */
export function isHandlerFailure(reason: string): boolean {
  return reason.startsWith(RequestFault.failed);
}
