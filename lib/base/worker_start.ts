/** Recognizes a worker (an application process without a port) that is not healthy yet only because it just started. */

/** A worker passes its health check after this time. A worker that crashes earlier never does. */
export const UPTIME_S_MIN = 5;

/** What the check prints until then. Scripts installed by released versions print it too, so don't reword it. */
export const SHORT_UPTIME_TEXT = `the process has run for less than ${UPTIME_S_MIN} s`;

/** @param reason why a health check failed. */
export function isShortUptime(reason: string): boolean {
  return reason.endsWith(`: ${SHORT_UPTIME_TEXT}`);
}

/** The text to show instead of the check's failure, as long as the start is expected. */
export function startingText(subject = "the process"): string {
  return `${subject} is starting and must stay up for ${UPTIME_S_MIN} s`;
}
