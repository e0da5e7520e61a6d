/**
 * Classifies errors for the doctor, the health checks and `serf app`. The predicates take the error's message, because
 * that is all they get from another agent's report or from a program's output. System errors use Go's wording, as in
 * "dial tcp 10.0.0.1:7946: connect: connection refused" (see lib/platform/go_errors.ts).
 */

/** True if the host refused the connection, usually because nothing is listening on the port. */
export function isConnectionRefused(error: string): boolean {
  return error.includes("refused");
}

/** True if the peer accepted a TCP ping's connection, then closed it or sent something other than an ack. */
export function isRejectedByPeer(error: string): boolean {
  return /EOF$|reset by peer|broken pipe|^remote error|^Unexpected msgType|crypt/.test(error);
}

/** True if the host accepted the connection but never replied. */
export function isUnanswered(error: string): boolean {
  return /^(?:read|i\/o)/.test(error) && !isRejectedByPeer(error);
}

/** True for a timeout at any stage, including while connecting. */
export function isTimeout(error: string): boolean {
  return error.includes("i/o timeout");
}

/** True if the request connected, but timed out before the whole answer arrived. */
export function isReadTimeout(error: string): boolean {
  return /^(?:read|i\/o).*timeout$/.test(error);
}

/** True if the peer replied that its encryption settings or keys don't match the sender's. */
export function isEncryptionMismatch(error: string): boolean {
  return /^remote error: .*crypt/i.test(error);
}

/** True if the peer requires encryption, and the sender used none. */
export function isEncryptionMissing(error: string): boolean {
  return error.includes("is not encrypted");
}

/** True if nothing answered at the address, or if its name does not exist. The host may still be starting. */
export function isPeerAbsent(error: string): boolean {
  return /\bdial .*(?:refused|timeout|timed out|no route to host|host is down|unreachable)|no such host/.test(
    error,
  );
}

/** True if a socket could not be bound, because this host doesn't have the address. macOS says "can't". */
export function isForeignAddress(error: string): boolean {
  return error.includes("assign requested address");
}

export function isNetworkUnreachable(error: string): boolean {
  return /network is unreachable/i.test(error);
}

/** True if the sender's own firewall refused a packet. Linux reports EPERM, and Windows EACCES. */
export function isSendForbidden(error: string): boolean {
  return /operation not permitted|permission denied/.test(error);
}

export function isOutOfFileDescriptors(error: string): boolean {
  return /too many open files/i.test(error);
}

export function isPermissionDenied(error: string): boolean {
  return /permission denied/i.test(error);
}

/** True if a write failed on a full disk or an exceeded quota. `cause` must not include a path, which could match. */
export function isOutOfSpace(cause: string): boolean {
  return /space|quota/.test(cause);
}

/** Like {@linkcode isOutOfSpace}, but for text that can include paths. Also matches tar's message for a short write. */
export function mentionsFullDisk(text: string): boolean {
  return /no space left|quota exceeded|wrote only \d+ of/i.test(text);
}
