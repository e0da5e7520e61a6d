/**
 * Detects services whose health check disappeared during a deployment. For example, an application may remove its own
 * check on shutdown and never register it again. The service then counts as down, and the deployment fails. The next
 * deployment also fails unless the check is restored.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { HostServices } from "../../checks/host_services.ts";
import { ALL } from "../../checks/targets.ts";
import { lostServiceText } from "../model/failure.ts";
import { begunRuns } from "../records/record.ts";
import { countedServices } from "./counted_checks.ts";
import { checkedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";

/** Returns the targets that currently have no health check. */
export function withoutCheck(services: HostServices, targets: readonly string[]): string[] {
  return targets.filter((target) => target !== ALL && services.namesOf([target]).length === 0);
}

/** Returns these handlers' services that lost their health check in the last run and still have none. */
export function lostServices(host: Host, name: string, handlers: readonly EventHandler[]): string[] {
  const last = begunRuns(host.records.of(name)).at(-1);
  const checked = checkedBy(handlers);
  const lost = withoutCheck(host.services, last?.state === "failed" && last.lostServices || []);
  return lost.filter((target) => checked.includes(ALL) || checked.includes(target));
}

/**
 * Returns the targets that must be healthy after these handlers run. If they include `ALL`, the services that it
 * currently covers are also listed by name.
 */
export function targetsToProve(host: Host, name: string, handlers: readonly EventHandler[]): string[] {
  const checked = checkedBy(handlers);
  const present = checked.includes(ALL) ? countedServices(host.services, [ALL]) : [];
  return [...new Set([...checked, ...present, ...lostServices(host, name, handlers)])];
}

/** Describes a failing or lost service of these handlers. Returns "" if there is none. */
export function serviceFailure(host: Host, name: string, handlers: readonly EventHandler[]): string {
  const [lost] = lostServices(host, name, handlers);
  return lost === undefined ? host.services.failureOf(checkedBy(handlers)) : lostServiceText(lost);
}
