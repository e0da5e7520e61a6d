/** Limits the number of concurrent file transfer streams on a member. */

export const STREAMS_MAX = 4;
/** A stream can become _overdue_ after this long. It then gives up its slot, because the peer may have stopped. */
export const OVERDUE_MS = 3_000;
/** Maximum number of streams, including overdue ones. Bounds a transfer's memory use. */
const OPEN_MAX = 8;

/** How many more streams may start. @param open the number of open streams, including overdue ones. */
export function freeSlots(limit: number, open: number, overdue: number): number {
  return Math.min(Math.min(limit, STREAMS_MAX) - (open - overdue), OPEN_MAX - open);
}
