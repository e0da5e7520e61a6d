/** Formats short labels that show what was deployed and by whom. The labels appear in logs and on screen. */
import { requesterText } from "./run_text.ts";
import { identityOf, labelOf, type Versioned } from "./version_identity.ts";

const USER_LENGTH_MAX = 64;

/** Truncates the user name that a client claims. */
export function userOf(claim: string): string {
  return claim.slice(0, USER_LENGTH_MAX);
}

/** Formats a label such as `'deploy v2'`. */
export function deploymentText(name: string, version: string): string {
  return version === "" ? `'${name}'` : `'${name} ${version}'`;
}

/**
 * Identifies a rollout, as in `'deploy v2' by alice on lb`.
 * @param own the version that the reader is rolling out.
 */
export function rolloutText(
  rollout: Record<"name" | "version" | "by" | "from", string> & Versioned,
  own: Versioned,
): string {
  const label = labelOf(identityOf(rollout), [identityOf(own)]);
  return `${deploymentText(rollout.name, label)} ${requesterText(rollout)}`;
}
