/** Why a request gets no response. The reason in a decline begins with one of these texts. See protocol.md D.5. */
export const RequestFault = {
  noHandler: "it has no handler",
  busy: "too many queries wait for its handler",
  failed: "its handler has failed",
  declined: "its handler has given no answer",
} as const;

/** The reason in a decline is cut to this length, so that it fits into a datagram. */
export const REASON_LENGTH_MAX = 200;

/** True if the reason says that the member had no response to send. After any other reason, a response was lost. */
export function isHandlerFailure(reason: string): boolean {
  return reason.startsWith(RequestFault.failed);
}
