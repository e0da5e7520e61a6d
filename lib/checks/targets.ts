/**
 * Defines _targets_, which select the services to drain or deploy. A target can be all services, one service (`web`),
 * or one instance of a service (`web=5001`).
 */

export const ALL = "";

/** A deployment keeps these targets out of DNS. */
export interface Hold {
  readonly targets: readonly string[];
  /** The services that it leaves out, although a target includes them. */
  readonly except?: readonly string[];
  /** Why they count as failing; "" if they count as drained. */
  readonly failure: string;
}

/** What the deployments on this host mean for its services, beside the holds. */
export interface DeploymentActivity {
  /** The targets whose checks a rollout or a catch-up that has begun will wait for. */
  readonly deploying: readonly string[];
  /** The retained names whose last run has failed. */
  readonly failed: readonly string[];
}

export const NO_ACTIVITY: DeploymentActivity = { deploying: [], failed: [] };

/** True if a target includes this copy. */
export function covers(target: string, service: string, value: string): boolean {
  return target === ALL || target === service || target === `${service}=${value}`;
}
