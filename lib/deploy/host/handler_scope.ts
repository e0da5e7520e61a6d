/**
 * Interprets the handler settings that relate to deployments. These settings determine which events count as
 * deployments, which services to drain, and which health checks to wait for.
 */
import { type EventHandler, namesEvent } from "../../handlers/event_handler.ts";
import { ALL } from "../../checks/targets.ts";

/**
 * True if this handler turns the named event into a deployment. A catch-all handler still runs, but counts only if it
 * sets `retained`. A `once` handler never counts, because it may run on another host.
 */
export function deploys(handler: EventHandler, name: string): boolean {
  return !handler.once && (handler.retained || namesEvent(handler, name));
}

/**
 * The services that must pass their health checks after these handlers run. A plain catch-all handler, such as a
 * logger, adds none.
 */
export function checkedBy(handlers: readonly EventHandler[]): string[] {
  const acting = handlers.filter((handler) =>
    namesOf([handler]).length > 0 || handler.retained || handler.services !== undefined || drains(handler)
  );
  return [...new Set(acting.flatMap(({ services }) => services ?? [ALL]))];
}

/** The services that leave DNS while these handlers run. */
export function drainedBy(handlers: readonly EventHandler[]): string[] {
  return checkedBy(handlers.filter(drains));
}

/** The names of the user events in the filters of these handlers. */
export function namesOf(handlers: readonly EventHandler[]): string[] {
  const filters = handlers.flatMap(({ filters }) => filters).filter(({ kind, name }) =>
    kind === "user" && name !== ""
  );
  return [...new Set(filters.map(({ name }) => name))];
}

/** The longest `check_timeout` of these handlers; 0 if none has one. */
export function checkMsOf(handlers: readonly EventHandler[]): number {
  return Math.max(0, ...handlers.map(({ checkMs = 0 }) => checkMs));
}

/** A host cannot serve while it reboots, so a handler that reboots it drains even without `drain`. */
function drains({ drainMs, restarts }: EventHandler): boolean {
  return drainMs !== undefined || restarts === "host";
}
