/** Describes why a deployment failed on a host, with a human-readable message and a machine-readable cause. */
import { described, type Of, oneOf } from "../../base/schema.ts";

export const CAUSE = described(
  oneOf("ended", "killed", "replaced", "checks", "relapse", "away", "other"),
  "'ended': its agent exited. 'killed': by -stop -kill. 'replaced': by a newer deployment. 'checks': the handlers " +
    "succeeded, but the checks did not pass in time. 'relapse': the checks passed, then failed. 'away': the host did " +
    "not come back after restarting.",
);
export type Cause = Of<typeof CAUSE>;

export interface Failure {
  readonly cause: Cause;
  readonly text: string;
  /** True if a `prepare` command failed, or the host refused the files. Not a {@linkcode Cause}, because it is saved in a field of its own. */
  readonly isRefusal?: boolean;
  /** True if the version has no signature that the host accepts. */
  readonly isSignatureRejected?: boolean;
  /** Set if the only problem is that the wait for these health checks was cut short. */
  readonly awaited?: { readonly checks: readonly string[]; readonly observeMs: number };
}

const TEXT_LENGTH_MAX = 512;

/** records/migrations.ts matches these texts in stored runs, so don't reword them. */
export const FIXED_TEXTS = {
  ended: "the agent has ended during the run",
  away: "it has not returned from its restart",
  killed: "killed",
  check: "the check",
  replaced: "it has had a newer event with this name",
  relapse: "it has passed at first",
} as const;

export const AGENT_ENDED: Failure = { cause: "ended", text: FIXED_TEXTS.ended };

export function failureOf(text: string, cause: Cause = "other"): Failure {
  return { cause, text: text.slice(0, TEXT_LENGTH_MAX) };
}

/** Describes a failure on a host whose run had already succeeded. */
export function relapseOf(text: string): Failure {
  return failureOf(`${FIXED_TEXTS.relapse}, but now ${text}`, "relapse");
}

/** The message for health checks that did not pass in time. As with {@linkcode FIXED_TEXTS}, don't reword it. */
export function checkTimeoutText(timeout: string, reason: string): string {
  return `after ${timeout}, ${reason}`;
}

/** The message for a service that had a health check before a run, but no longer does. */
export function lostServiceText(service: string): string {
  return `the service '${service}' no longer has a check. If that is intended, omit it from the handler's 'services' key`;
}
