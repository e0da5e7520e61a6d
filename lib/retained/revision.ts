/**
 * All deployments with the same event name form a single sequence. A _revision_ is a position in that sequence. The
 * sequence covers both rollouts and user events, including events that the cluster retains for new hosts.
 * Events sent with `-coalesce=false` are the exception: they are not part of the sequence.
 */
import { NUMBER, objectOf, storedAs } from "../base/schema.ts";
import { hashText } from "../base/seeded_random.ts";
import { type EventNumber, NUMBER_MAX } from "../serf/events/event_messages.ts";

/** Compare revisions with `isNewer`. It looks first at `stamp`, a timestamp that only increases per event name. */
export type Revision = EventNumber;
export const REVISION = objectOf({ stamp: NUMBER, log: NUMBER, number: NUMBER });
/** Use this schema for fields named `revision`. */
export const REVISION_FIELD = storedAs("place", REVISION);

/**
 * What created a revision.
 * - `rollout`: a leader, without sending an event. Deleting a retained value also creates this kind of revision.
 * - `coalescing-event`: a user event that is part of the sequence for its name.
 * - `unordered-event`: a user event that does not coalesce. It is neither older nor newer than other deployments.
 */
export type RevisionOrigin = "rollout" | "coalescing-event" | "unordered-event";

/**
 * Infers the origin, which is not sent on the wire. An event has a stamp only if it coalesces, and only events have a
 * number.
 */
export function originOf({ stamp, number }: Revision): RevisionOrigin {
  if (stamp === 0) return "unordered-event";
  return number === 0 ? "rollout" : "coalescing-event";
}

/** True if the revision is defined and is part of the sequence for its event name. */
export function isOrdered(revision: Revision | undefined): boolean {
  return revision !== undefined && originOf(revision) !== "unordered-event";
}

export function isValidRevision({ stamp, log, number }: Revision): boolean {
  return [stamp, log, number].every((each) => Number.isSafeInteger(each) && each >= 0) && stamp <= NUMBER_MAX;
}

/** Extracts the revision from an event ID, which may have additional fields. */
export function revisionOf({ stamp, log, number }: EventNumber): Revision {
  return { stamp, log, number };
}

/** False if either revision is undefined. */
export function isSameRevision(a: Revision | undefined, b: Revision | undefined): boolean {
  return a !== undefined && a.stamp === b?.stamp && a.log === b.log && a.number === b.number;
}

/** Returns a 52-bit hash. Members exchange these hashes, so the formula must not change. */
export function hashRevision({ stamp, log, number }: Revision): number {
  return hashText(`${stamp} ${log} ${number}`) % 2 ** 20 * 2 ** 32 + hashText(`${number} ${log} ${stamp}`);
}
