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
 * The services that have a counting check among these targets. Here, a target is a service, one of its copies, or all.
 */
export function countedServices(services: HostServices, targets: readonly string[]): string[] {
  return [...new Set(services.checks?.specs.flatMap(servicesOf(services, targets)))];
}

/** The present state of the checks that count for these targets. A hold does not change it. */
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
