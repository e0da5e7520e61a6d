/** Describes a failed join, for the log and for reports. */
import { errorText } from "../base/error_text.ts";
import { JoinError } from "../base/errors.ts";

/** Maximum number of errors to list. A few are enough, because all addresses usually fail with the same error. */
const CAUSES_MAX = 3;

/** Matches Go's error message for a peer that accepted the connection and then closed it without replying. */
const NO_REPLY = /Failed to join \S+: EOF$/m;
/** An address can start with `NAME/`, so a URL causes a lookup of `/HOST`. */
const URL_AS_ADDRESS = /Failed to resolve [a-z][a-z0-9+.-]*:\/\//i;

/**
 * Returns advice for join errors that are not self-explanatory.
 * @param failure one or more error messages, possibly from HashiCorp's agent.
 */
export function joinAdvice(failure: string): string | undefined {
  if (!NO_REPLY.test(failure)) return URL_AS_ADDRESS.test(failure) ? "Use HOST:PORT, not a URL" : undefined;
  return "EOF means that the other side closed the connection. Check that the port is its gossip port, " +
    "that both sides have the same 'label', and that its 'allowed_networks' include this host";
}

/** Summarizes a failed join in one line: the first few errors, a count of the rest, and any advice. */
export function joinFaultText(error: unknown): string {
  if (!(error instanceof JoinError)) return errorText(error);
  const causes = error.failures.slice(0, CAUSES_MAX).map(({ text }) => text);
  const more = error.failures.length - causes.length;
  const text = [...causes, ...more > 0 ? [`and ${more} more`] : []].join("; ");
  const advice = joinAdvice(causes.join("\n"));
  return advice === undefined ? text : `${text} (${advice})`;
}
