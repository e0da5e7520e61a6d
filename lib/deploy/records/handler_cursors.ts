/**
 * Tells how far each handler has come in the order of a name. Handlers have no names, so a mark has hashes of the command
 * and of the tags. An edit must run nothing again, so a handler also inherits the marks of its likely predecessors.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { hashScript } from "../../handlers/saved_records.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Revision } from "../model/entry.ts";
import type { HandlerCursor, NameRecord } from "./record.ts";

/** The maximum number of marks of one name. The one that has been unchanged for the longest time is forgotten. */
const CURSORS_MAX = 32;

/** A point in the order of a name. */
export type Position = Pick<HandlerCursor, "place" | "lTime">;
/** The part of a mark that says to which handler it belongs. */
type HandlerKey = Omit<HandlerCursor, keyof Position>;

const handlerKeys = new WeakMap<EventHandler, HandlerKey>();

function handlerKeyOf(handler: EventHandler): HandlerKey {
  const identity = handlerKeys.get(handler) ?? {
    script: hashScript(handler.script),
    tags: hashScript(JSON.stringify([...handler.tags].sort())).slice(0, 16),
    isRetained: handler.retained,
  };
  handlerKeys.set(handler, identity);
  return identity;
}

/** The newest deployment that counts as started for a handler. @param configured all handlers for the name. */
export function positionOf(
  { marks, older }: NameRecord,
  handler: EventHandler,
  configured: readonly EventHandler[],
): Position | undefined {
  const own = handlerKeyOf(handler);
  const present = configured.map(handlerKeyOf);
  // If no handler has the command of a mark, that handler was edited. The handlers with the same tags inherit the mark.
  // If the mark has `retained`, and no retained handler has its tags any more, every handler inherits it.
  const isOrphan = (mark: HandlerCursor) =>
    mark.isRetained && !present.some((each) => each.isRetained && each.tags === mark.tags);
  const isPredecessor = (mark: HandlerCursor) =>
    !present.some(({ script }) => script === mark.script) && (mark.tags === own.tags || isOrphan(mark));
  const inherited = marks.filter((mark) => mark.script === own.script || isPredecessor(mark));
  // A new handler with the same tags as another one is often a part that was split off. So it begins at that one's
  // mark.
  const siblings = marks.filter((mark) => own.isRetained && mark.isRetained && mark.tags === own.tags);
  const place = handler.retained ? older?.any : older?.all;
  return newestOf([...inherited.length > 0 ? inherited : siblings, ...place ? [{ place, lTime: "0" }] : []]);
}

/** The newest deployment for which any handler has started. */
export function newestRevision({ marks, older }: NameRecord): Revision | undefined {
  return newestOf([...marks, ...older ? [{ place: older.any }] : []])?.place;
}

/** Raises the marks of these handlers. No mark goes back. */
export function withCursors(
  record: NameRecord,
  handlers: readonly EventHandler[],
  { place, lTime }: Position,
): NameRecord {
  let { marks } = record;
  for (const identity of handlers.map(handlerKeyOf)) {
    const known = marks.find(({ script }) => script === identity.script);
    if (known !== undefined && !isNewer(place, known.place)) continue;
    marks = [...marks.filter((mark) => mark !== known), { ...identity, place, lTime }];
  }
  return { ...record, marks: marks.slice(-CURSORS_MAX) };
}

export function newestOf<T extends { readonly place: Revision }>(items: readonly T[]): T | undefined {
  return items.length === 0 ? undefined : items.reduce((a, b) => isNewer(b.place, a.place) ? b : a);
}
