/** Identifies the member that sent a user event or query. */
import type { EventReports } from "../serf/event_log/event_log.ts";
import type { QueryEvent, UserEvent } from "../serf/events.ts";

/** The part of Serf that knows the senders. */
export interface Senders {
  readonly events: Pick<EventReports, "senderOf">;
  member(name: string): unknown;
}

/** @returns the sender's name, or undefined if the event came from a HashiCorp agent or an unknown member. */
export function sourceOf(serf: Senders, event: UserEvent | QueryEvent): string | undefined {
  if (event.type === "query") return event.sourceNode || undefined;
  if (event.id === undefined) return undefined;
  // If the log ID matches several members, `senderOf` returns all of their names, and the lookup below fails.
  const name = serf.events.senderOf(event.id.log);
  return serf.member(name) === undefined ? undefined : name;
}
