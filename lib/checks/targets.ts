/**
 * Defines _targets_, which select the services to drain or deploy. A target can be all services, one service (`web`),
 * or one instance of a service (`web=5001`).
 */

export const ALL = "";

/** A deployment keeps these targets out of DNS. */
export interface Hold {
  readonly targets: readonly string[];
  /** Services that are exempt from the hold, even if a target covers them. */
  readonly except?: readonly string[];
  /** Why the targets count as failing, or "" if they count as drained. */
  readonly failure: string;
}

/** How the deployments on this host affect its services, apart from holds. */
export interface DeploymentActivity {
  /** The targets whose checks a running rollout or catch-up will wait for. */
  readonly deploying: readonly string[];
  /** The names of the retained events whose last run failed. */
  readonly failed: readonly string[];
}

export const NO_ACTIVITY: DeploymentActivity = { deploying: [], failed: [] };

/** True if a target includes this copy. */
export function covers(target: string, service: string, value: string): boolean {
  return target === ALL || target === service || target === `${service}=${value}`;
}
