/** Describes a failed join, for the log and for reports. */
import { errorText } from "../base/error_text.ts";
import { JoinError } from "../base/errors.ts";

/** The maximum number of errors in the text. Usually, all addresses of a cluster fail with the same error. */
const CAUSES_MAX = 3;

/** Go's text for a peer that has accepted the connection, and closed it without a reply. */
const NO_REPLY = /Failed to join \S+: EOF$/m;

/**
 * Says what to do after a failed join, if the error does not.
 * @param failure the text of one or more errors. It can come from HashiCorp's agent.
 */
export function joinAdvice(failure: string): string | undefined {
  if (!NO_REPLY.test(failure)) return undefined;
  return "EOF means that the other side closed the connection. Check that the port is its gossip port, " +
    "that both sides have the same 'label', and that its 'allowed_networks' include this host";
}

/** Describes a failed join in one line: the errors of the first few addresses, the number of other errors, and advice. */
export function joinFaultText(error: unknown): string {
  if (!(error instanceof JoinError)) return errorText(error);
  const causes = error.failures.slice(0, CAUSES_MAX).map(({ text }) => text);
  const more = error.failures.length - causes.length;
  const text = [...causes, ...more > 0 ? [`and ${more} more`] : []].join("; ");
  const advice = joinAdvice(causes.join("\n"));
  return advice === undefined ? text : `${text} (${advice})`;
}
