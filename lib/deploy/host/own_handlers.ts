/** Finds the handlers of this host for a deployment. */
import { type EventHandler, namesEvent } from "../../handlers/event_handler.ts";
import { ALL } from "../../services/targets.ts";

/** A handler for all events runs in a deployment, but makes none. One with `once` may not run here at all. */
export function deploys(handler: EventHandler, name: string): boolean {
  return !handler.once && (handler.retained || namesEvent(handler, name));
}

/** The services that must pass their checks after these handlers. */
export function checkedBy(handlers: readonly EventHandler[]): string[] {
  return [...new Set(handlers.flatMap(({ services }) => services ?? [ALL]))];
}

/** A host that reboots serves nobody, so it is drained even without `drain`. */
export function drainedBy(handlers: readonly EventHandler[]): string[] {
  return checkedBy(handlers.filter(({ drainMs, restarts }) => drainMs !== undefined || restarts === "host"));
}

/** The names of the user events in the filters of these handlers. */
export function namesOf(handlers: readonly EventHandler[]): string[] {
  const filters = handlers.flatMap(({ filters }) => filters).filter(({ kind, name }) =>
    kind === "user" && name !== ""
  );
  return [...new Set(filters.map(({ name }) => name))];
}
