/**
 * Tracks each handler's _cursor_, which points to the newest deployment that the handler has started.
 *
 * Handlers have no names, so they are identified by hashes of their command and tags. An edited handler therefore looks
 * new, and could run the same deployment again. To prevent this, a new handler inherits the cursor of the handler that
 * it most likely replaced.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { hashScript } from "../../handlers/saved_records.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Revision } from "../../retained/revision.ts";
import type { HandlerCursor, NameRecord } from "./record.ts";

/** Maximum number of cursors per event name. The least recently updated cursor is dropped first. */
const CURSORS_MAX = 32;

/** A handler's position in the sequence of deployments: a revision, and the Lamport time of its event. */
export type Position = Pick<HandlerCursor, "revision" | "lTime">;
/** The part of a cursor that identifies its handler. */
type HandlerKey = Omit<HandlerCursor, keyof Position>;

const handlerKeys = new WeakMap<EventHandler, HandlerKey>();

function handlerKeyOf(handler: EventHandler): HandlerKey {
  const key = handlerKeys.get(handler) ?? {
    script: hashScript(handler.script),
    tags: hashScript(JSON.stringify([...handler.tags].sort())).slice(0, 16),
    isRetained: handler.retained,
  };
  handlerKeys.set(handler, key);
  return key;
}

/** The newest deployment that counts as started for a handler. @param configured all handlers for the name. */
export function positionOf(
  { cursors, restored }: NameRecord,
  handler: EventHandler,
  configured: readonly EventHandler[],
): Position | undefined {
  const own = handlerKeyOf(handler);
  const present = configured.map(handlerKeyOf);
  // If a cursor's command matches no handler, its handler was edited, and handlers with the same tags inherit the
  // cursor. If the cursor belonged to a `retained` handler, and no `retained` handler has its tags any more, every
  // handler inherits it.
  const isOrphan = (cursor: HandlerCursor) =>
    cursor.isRetained && !present.some((each) => each.isRetained && each.tags === cursor.tags);
  const isPredecessor = (cursor: HandlerCursor) =>
    !present.some(({ script }) => script === cursor.script) && (cursor.tags === own.tags || isOrphan(cursor));
  const inherited = cursors.filter((cursor) => cursor.script === own.script || isPredecessor(cursor));
  // A new handler has often been split off from an existing handler with the same tags, so it starts at the existing
  // handler's cursor.
  const siblings = cursors.filter((cursor) =>
    own.isRetained && cursor.isRetained && cursor.tags === own.tags
  );
  const revision = handler.retained ? restored?.any : restored?.all;
  return newestOf([
    ...inherited.length > 0 ? inherited : siblings,
    ...revision ? [{ revision, lTime: "0" }] : [],
  ]);
}

/** The newest deployment for which any handler has started. */
export function newestRevision({ cursors, restored }: NameRecord): Revision | undefined {
  return newestAmong([newestOf(cursors)?.revision, restored?.any]);
}

/** Advances these handlers' cursors. Never moves a cursor backwards. */
export function withCursors(
  record: NameRecord,
  handlers: readonly EventHandler[],
  { revision, lTime }: Position,
): NameRecord {
  let { cursors } = record;
  for (const key of handlers.map(handlerKeyOf)) {
    const known = cursors.find(({ script }) => script === key.script);
    if (known !== undefined && !isNewer(revision, known.revision)) continue;
    cursors = [...cursors.filter((cursor) => cursor !== known), { ...key, revision, lTime }];
  }
  return { ...record, cursors: cursors.slice(-CURSORS_MAX) };
}

/** Rewinds a handler's cursor to before all deployments. Deleting it instead could let the handler inherit another. */
export function withRewoundCursor({ name, cursors, runs }: NameRecord, command: string): NameRecord {
  const start = { revision: { stamp: 0, log: 0, number: 0 }, lTime: "0" };
  const script = hashScript(command);
  return {
    name,
    runs,
    cursors: cursors.map((each) => each.script === script ? { ...each, ...start } : each),
  };
}

export function newestOf<T extends { readonly revision: Revision }>(items: readonly T[]): T | undefined {
  return items.length === 0 ? undefined : items.reduce((a, b) => isNewer(b.revision, a.revision) ? b : a);
}

export function newestAmong(revisions: readonly (Revision | undefined)[]): Revision | undefined {
  return newestOf(revisions.flatMap((revision) => revision ? { revision } : []))?.revision;
}
