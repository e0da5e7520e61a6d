/** Limits the number of concurrent file transfer streams on a member. */

export const STREAMS_MAX = 4;
/** After this time, a stream can be _overdue_. It then frees its slot, because the other member may have stopped. */
export const OVERDUE_MS = 3_000;
/** The maximum with the overdue streams. It bounds the memory of a transfer. */
const OPEN_MAX = 8;

/** How many further streams may begin. @param open includes the overdue ones. */
export function freeSlots(limit: number, open: number, overdue: number): number {
  return Math.min(Math.min(limit, STREAMS_MAX) - (open - overdue), OPEN_MAX - open);
}
