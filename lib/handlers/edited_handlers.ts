/**
 * Recognizes a handler whose command was edited, so that it inherits the events that are queued for the old command.
 */
import { listOf, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { SerfEvent } from "../serf/events.ts";
import { acceptsEvent, parseEventFilter } from "./event_filter.ts";
import type { EventHandler } from "./event_handler.ts";

/** What must be remembered of a handler across a restart. Its command may contain secrets, so only a hash is kept. */
export const HANDLER_OUTLINE = objectOf({ script: TEXT, events: listOf(TEXT), tags: TEXT });
export type HandlerOutline = Of<typeof HANDLER_OUTLINE>;

/** @param script the hash of the handler's script. */
export function outlineOf({ filters, tags }: EventHandler, script: string): HandlerOutline {
  const events = filters.map(({ kind, name }) => name === "" ? kind : `${kind}:${name}`).sort();
  return { script, events, tags: tagsText(tags) };
}

/** The same text for the same tags, in any order. */
export function tagsText(tags: ReadonlyMap<string, string>): string {
  return JSON.stringify([...tags].sort(([a], [b]) => a < b ? -1 : 1));
}

/** The difference between two configurations. */
export class HandlerEdits {
  readonly #before: readonly HandlerOutline[];
  readonly #after: readonly HandlerOutline[];
  /** For each removed handler that has a successor, the successor's index in `after`. */
  readonly #successors = new Map<HandlerOutline, number>();

  constructor(before: readonly HandlerOutline[], after: readonly HandlerOutline[]) {
    this.#before = before;
    this.#after = after;
    const added = Map.groupBy(missingFrom(before, after), scopeOf);
    for (const [scope, removed] of Map.groupBy(missingFrom(after, before), scopeOf)) {
      const candidates = added.get(scope) ?? [];
      // If two queues passed to one handler, it would run each event twice.
      if (removed.length === 1 && candidates.length === 1) {
        this.#successors.set(removed[0]!, after.indexOf(candidates[0]!));
      }
    }
  }

  /**
   * Finds the handlers that may take over a queued run.
   * @param script the hash of the script that the event is queued for.
   * @returns their indexes in `after`. There are several only if their tags differ.
   */
  heirsOf(event: SerfEvent, script: string): number[] {
    if (handles(this.#after, script, event)) return [];
    return [...this.#successors].filter(([old, index]) =>
      // A command that accepted the event before has had its own run.
      handles([old], script, event) && !handles(this.#before, this.#after[index]!.script, event)
    ).map(([, index]) => index);
  }
}

function scopeOf({ events, tags }: HandlerOutline): string {
  return JSON.stringify([events, tags]);
}

function missingFrom(
  others: readonly HandlerOutline[],
  handlers: readonly HandlerOutline[],
): HandlerOutline[] {
  const known = new Set(others.map((each) => each.script + scopeOf(each)));
  return handlers.filter((each) => !known.has(each.script + scopeOf(each)));
}

function handles(handlers: readonly HandlerOutline[], script: string, event: SerfEvent): boolean {
  return handlers.some((each) =>
    each.script === script &&
    each.events.flatMap((text) => parseEventFilter(text) ?? []).some((filter) => acceptsEvent(filter, event))
  );
}
