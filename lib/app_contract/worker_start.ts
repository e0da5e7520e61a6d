/** Recognizes a worker (an application process without a port) that is not healthy yet only because it just started. */

/** A worker passes its health check after this time. A worker that crashes earlier never does. */
export const UPTIME_S_MIN = 5;

/** `systemctl restart` can return this long before the process has recorded its start. */
const LAUNCH_MS = 900;

// What the check prints until the worker passes. Scripts that are already installed print the same texts.
export const NOT_RUNNING_TEXT = "the process does not run";
export const SHORT_UPTIME_TEXT = `the process has run for less than ${UPTIME_S_MIN} s`;

/** @param reason why a health check failed. */
export function isShortUptime(reason: string): boolean {
  return reason.endsWith(`: ${SHORT_UPTIME_TEXT}`);
}

/** True if a healthy worker's check can still fail for this reason, `elapsedMs` after its restart. */
export function isNormalStart(reason: string, elapsedMs: number): boolean {
  if (isShortUptime(reason)) return elapsedMs <= LAUNCH_MS + UPTIME_S_MIN * 1_000;
  return reason.endsWith(`: ${NOT_RUNNING_TEXT}`) && elapsedMs <= LAUNCH_MS;
}

/** The text to show instead of the check's failure, as long as the start is expected. */
export function startingText(subject = "the process"): string {
  return `${subject} is starting and must stay up for ${UPTIME_S_MIN} s`;
}
