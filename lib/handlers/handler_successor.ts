/**
 * Decides which handler should process an event that was queued before a config reload or a restart.
 *
 * Handlers have no IDs, so this code sometimes has to guess which new handler replaced an old one. When a wrong guess
 * could bypass a signature check, no guess is made.
 */
import { type EventHandler, hasTags } from "./event_handler.ts";
import type { TaggedNode } from "./script_input.ts";

/** Means that a signature may be required, but it is unclear whose. No version satisfies this requirement. */
export const UNKNOWN_SIGNERS: unique symbol = Symbol("unknown signers");

/** The path of a signers file, or undefined if no signature is required. */
export type RequiredSigners = string | typeof UNKNOWN_SIGNERS | undefined;

/** The options that a waiting run uses after a reload. If nothing matches, the run keeps its old options. */
export function successorOf(old: EventHandler, configured: readonly EventHandler[]): EventHandler {
  const similar = configured.find((handler) => haveSameFilters(handler, old));
  const fallback = similar === undefined || involvesSigners(old, configured)
    ? old
    : { ...similar, tags: old.tags };
  return findSame(old, configured) ?? fallback;
}

/**
 * The signature that a handler needs right now. A run can hold on to a handler for a long time, for example while it
 * downloads files, and a reload may have added `signers` in the meantime.
 */
export function currentSigners(handler: EventHandler, configured: readonly EventHandler[]): RequiredSigners {
  if (!involvesSigners(handler, configured)) return undefined;
  const same = findSame(handler, configured);
  return same === undefined ? UNKNOWN_SIGNERS : same.signers;
}

/**
 * Chooses the handler for a run that was restored from disk. The tags already selected this member before the restart,
 * so now they only choose among the candidates.
 * @param candidates the handlers that have the run's script and accept its event.
 * @param accepting all handlers that accept the event.
 */
export function restoredHandler(
  candidates: readonly EventHandler[],
  accepting: readonly EventHandler[],
  self: TaggedNode,
): EventHandler | undefined {
  const [first] = candidates;
  if (first === undefined) return undefined;
  const isSafe = !involvesSigners(first, accepting) ||
    accepting.every(({ signers }) => signers === undefined || signers === first.signers);
  return candidates.find(({ tags }) => hasTags(self, tags)) ?? (isSafe ? first : undefined);
}

/** True if the handler has `signers`, or if a handler with `signers` may have replaced it. */
function involvesSigners(old: EventHandler, configured: readonly EventHandler[]): boolean {
  return old.signers !== undefined ||
    configured.some(({ script, signers }) => signers !== undefined && (old.files || script === old.script));
}

/** Finds the configured handler with the same script, events and tags. */
function findSame(old: EventHandler, configured: readonly EventHandler[]): EventHandler | undefined {
  const same = configured.filter((handler) =>
    haveSameFilters(handler, old) && hasTags(handler, old.tags) && hasTags(old, handler.tags)
  );
  return same.length === 1 ? same[0] : same.find(({ signers }) => signers === old.signers);
}

function haveSameFilters(a: EventHandler, b: EventHandler): boolean {
  return a.script === b.script && JSON.stringify(a.filters) === JSON.stringify(b.filters);
}
