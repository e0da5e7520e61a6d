/**
 * Filters events for a stream or handler. Filters are written as a comma-separated list of `*`, `member-join`,
 * `member-leave`, `member-failed`, `member-update`, `member-reap`, `user`, `user:NAME`, `query` or `query:NAME`. See
 * handlers.md.
 */
import type { SerfEvent } from "../serf/events.ts";
import type { MemberEventType } from "../serf/members/member.ts";

/** The type of events that a filter selects. `*` selects all events. */
export type EventKind = MemberEventType | "user" | "query" | "*";

export const EVENT_KINDS: readonly EventKind[] = [
  "*",
  "member-join",
  "member-leave",
  "member-failed",
  "member-update",
  "member-reap",
  "user",
  "query",
];

/** One filter, such as `member-join` or `user:deploy`. */
export interface EventFilter {
  readonly kind: EventKind;
  /** The name of the user event or query; "" matches all. */
  readonly name: string;
}

/**
 * Parses a list of filters, such as `member-join,user:deploy`.
 * @param text must not have spaces around the commas. "" is the same as `*`.
 * @returns undefined if any filter is unknown.
 */
export function parseEventFilters(text: string): EventFilter[] | undefined {
  const filters = (text === "" ? "*" : text).split(",").map(parseEventFilter);
  return filters.every((filter) => filter !== undefined) ? filters : undefined;
}

/** Parses one filter, such as `user:deploy`. @returns undefined if its type is unknown. */
export function parseEventFilter(entry: string): EventFilter | undefined {
  const named = /^(user|query):(.*)$/s.exec(entry);
  const kind = EVENT_KINDS.find((known) => known === (named?.[1] ?? entry));
  return kind && { kind, name: named?.[2] ?? "" };
}

export function acceptsEvent({ kind, name }: EventFilter, event: SerfEvent): boolean {
  if (kind === "*") return true;
  if (kind !== event.type) return false;
  return name === "" || (event.type === "user" || event.type === "query") && event.name === name;
}
