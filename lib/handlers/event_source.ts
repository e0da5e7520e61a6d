/** Identifies the member that sent a user event or query. */
import type { EventReports } from "../serf/event_log/event_log.ts";
import type { QueryEvent, UserEvent } from "../serf/events.ts";

/** The part of Serf that knows the senders. */
export interface Senders {
  readonly events: Pick<EventReports, "senderOf">;
  member(name: string): unknown;
}

/** @returns the name of the member; undefined for the event of an older agent, or of a member that is not listed. */
export function sourceOf(serf: Senders, event: UserEvent | QueryEvent): string | undefined {
  if (event.type === "query") return event.sourceNode || undefined;
  if (event.id === undefined) return undefined;
  // If the id of the log fits several members, the text has all their names.
  const name = serf.events.senderOf(event.id.log);
  return serf.member(name) === undefined ? undefined : name;
}
