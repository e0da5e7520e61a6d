/**
 * Tracks the newest user event for each event name, so that coalescing can skip older events. Every member uses the
 * same rule to decide which event is the newest.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { hashText } from "../../base/seeded_random.ts";
import { type EventNumber, NUMBER_MAX } from "../events/event_messages.ts";

/** The maximum number of names tracked. Beyond that, the least recently used name is evicted. */
export const NAMES_MAX = 4096;
/** The maximum length of an event name that is used directly as a map key. Longer names are hashed. */
const KEY_LENGTH_MAX = 64;
/**
 * The value at which timestamps wrap around to 0. Without wraparound, an event with a forged maximum timestamp would
 * count as the newest forever.
 */
const STAMPS = NUMBER_MAX + 1;

/** Tracks the newest event for each name. Events are compared by timestamp, then by log ID, then by event number. */
export class NewestEvents {
  /** The newest delivered event for each name. At most NAMES_MAX entries. */
  readonly delivered = new Map<string, EventNumber>();
  /** The highest timestamp seen for each name, even on undelivered events. At most NAMES_MAX entries. */
  readonly #heard = new Map<string, number>();
  /** The highest timestamp across all event names. */
  highest: number | undefined = undefined;
  /**
   * The highest timestamp among the events sent before this node joined. {@linkcode nextStamp} falls back to this value
   * for an event name that this node has not seen.
   */
  skippedStamp: number | undefined = undefined;
  /** Called after an entry in {@linkcode delivered} changes. */
  onChanged: (key: string) => void = () => {};

  /**
   * Returns the timestamp for a new event, normally the wall-clock time. The result is always later than the timestamp
   * of the previous event with the same name.
   */
  nextStamp(name: string, wallMs: number): number {
    const last = this.#heard.get(keyOf(name)) ?? this.skippedStamp;
    const now = Math.floor(Math.abs(wallMs)) % STAMPS;
    return last === undefined || isLater(now, last) ? now : (last + 1) % STAMPS;
  }

  onHeard(name: string, stamp: number): void {
    const key = keyOf(name);
    setNewest(this.#heard, key, latest(this.#heard.get(key), stamp), NAMES_MAX);
    this.highest = latest(this.highest, stamp);
  }

  /**
   * Updates the highest known timestamps after this node skips events.
   * @param stamp the highest timestamp reported by a member that received the skipped events.
   */
  onSkipped(stamp: number): void {
    this.skippedStamp = latest(this.skippedStamp, stamp);
    this.highest = latest(this.highest, stamp);
  }

  /** Records an event's delivery. @returns false if a newer event with this name was already delivered. */
  onDelivered(name: string, event: EventNumber): boolean {
    const key = keyOf(name);
    const known = this.delivered.get(key);
    if (known !== undefined && !isNewer(event, known)) return false;
    setNewest(this.delivered, key, event, NAMES_MAX);
    this.onChanged(key);
    return true;
  }
}

/** Converts an event name to a map key, hashing long names. Idempotent. */
function keyOf(name: string): string {
  return name.length <= KEY_LENGTH_MAX ? name : `${hashText(name)} ${name.length} ${name.slice(-32)}`;
}

export function isNewer(a: EventNumber, b: EventNumber): boolean {
  if (a.stamp !== b.stamp) return isLater(a.stamp, b.stamp);
  return a.log === b.log ? a.number > b.number : a.log > b.log;
}

function latest(known: number | undefined, stamp: number): number {
  return known === undefined || isLater(stamp, known) ? stamp : known;
}

function isLater(a: number, b: number): boolean {
  return a !== b && (a - b + STAMPS) % STAMPS < STAMPS / 2;
}
