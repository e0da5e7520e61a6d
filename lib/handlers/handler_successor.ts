/**
 * Maps a handler from before a reload or a restart to the current configuration. Handlers have no IDs, so a match can be
 * ambiguous. In that case, these functions always choose the handler that requires a signature.
 */
import type { SerfEvent } from "../serf/events.ts";
import { type EventHandler, handlersFor, hasTags } from "./event_handler.ts";

/** The handler whose options a waiting run uses after a reload. If nothing matches, the run keeps its old options. */
export function successorOf(old: EventHandler, configured: readonly EventHandler[]): EventHandler {
  const similar = configured.filter((handler) => haveSameFilters(handler, old));
  return strictestOf(similar.filter((handler) => haveSameTags(handler, old))) ??
    strictestOf([...similar, old])!;
}

/**
 * The signers file that applies to a handler right now. A run can hold on to a handler for a long time, for example
 * while it downloads files, and a reload may have added `signers` in the meantime.
 */
export function currentSigners(
  handler: EventHandler,
  event: SerfEvent,
  configured: readonly EventHandler[],
): string | undefined {
  if (configured.includes(handler)) return handler.signers;
  const successor = successorOf(handler, configured);
  if (successor !== handler) return successor.signers;
  // The same reload may also have changed the handler's events or its command.
  const related = handlersFor(event, configured).filter(({ script }) =>
    handler.files || script === handler.script
  );
  return strictestOf([...related, handler])!.signers;
}

/** The first handler with `signers`, or else the first handler. */
export function strictestOf(handlers: readonly EventHandler[]): EventHandler | undefined {
  return handlers.find(({ signers }) => signers !== undefined) ?? handlers[0];
}

function haveSameFilters(a: EventHandler, b: EventHandler): boolean {
  return a.script === b.script && JSON.stringify(a.filters) === JSON.stringify(b.filters);
}

function haveSameTags(a: EventHandler, b: EventHandler): boolean {
  return hasTags(a, b.tags) && hasTags(b, a.tags);
}
