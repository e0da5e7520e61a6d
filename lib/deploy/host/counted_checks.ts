/**
 * Selects the health checks that a rollout relies on to decide whether it is safe to continue. A check is ignored if it
 * sets `may_fail`, or if an operator drained its service.
 */
import { portsOf } from "../../base/service_copy.ts";
import type { ServiceCheck } from "../../report/service_checks.ts";
import type { CheckSpec } from "../../checks/check_spec.ts";
import type { HostServices } from "../../checks/host_services.ts";
import { covers } from "../../checks/targets.ts";

/**
 * Returns the services in `targets` that have at least one counted check. Here, a target is a service, one copy of a
 * service, or all services.
 */
export function countedServices(services: HostServices, targets: readonly string[]): string[] {
  return [...new Set(services.checks?.specs.flatMap(servicesOf(services, targets)))];
}

/** Returns the current state of the counted checks for these targets. Holds do not affect the result. */
export function countedChecks(
  services: HostServices,
  targets: readonly string[],
): (ServiceCheck & { readonly canExplain: boolean })[] {
  const counted = servicesOf(services, targets);
  const states = services.checks?.report().serviceChecks ?? [];
  return services.checks?.specs.flatMap((spec, index) =>
    counted(spec).length === 0 ? [] : { ...states[index]!, canExplain: spec.explain !== "" }
  ) ?? [];
}

/** The checks for these targets that would count if an operator had not drained their services. */
export function drainedChecks(services: HostServices, targets: readonly string[]): CheckSpec[] {
  const counted = servicesOf(services, targets);
  return services.checks?.specs.filter((spec) =>
    !spec.mayFail && counted(spec).length === 0 &&
    [...spec.tags].some((tag) => targets.some((target) => covers(target, ...tag)))
  ) ?? [];
}

/** @returns a function that lists the services for which a check counts. */
function servicesOf(
  { deploymentTags }: HostServices,
  targets: readonly string[],
): (spec: CheckSpec) => string[] {
  const isUndrained = (service: string, value: string) => {
    const values = deploymentTags.get(service);
    return values === value || portsOf(values ?? "").includes(Number(value));
  };
  return ({ mayFail, tags }) =>
    [...tags].filter((tag) =>
      !mayFail && isUndrained(...tag) && targets.some((target) => covers(target, ...tag))
    )
      .map(([service]) => service);
}
