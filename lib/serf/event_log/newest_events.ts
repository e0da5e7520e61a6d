/** Decides which of the coalescing events with one name is the newest. All members come to the same result. */
import { setNewest } from "../../base/newest_entries.ts";
import { hashText } from "../../base/seeded_random.ts";
import { type EventNumber, NUMBER_MAX } from "../events/event_messages.ts";

/** The maximum number of names. Above it, the name that has been unused for the longest time is forgotten. */
export const NAMES_MAX = 4096;
/** Longer names are stored as a hash. */
const KEY_LENGTH_MAX = 64;
/** Stamps continue at 0 after their maximum. So a forged stamp cannot be newer than all later ones. */
const STAMPS = NUMBER_MAX + 1;

/** The newest event is the one with the highest stamp, then log, then number. */
export class NewestEvents {
  /** The newest delivered event of each name. At most NAMES_MAX entries. */
  readonly delivered = new Map<string, EventNumber>();
  /** The highest stamp of each name, also of events that still wait. At most NAMES_MAX entries. */
  readonly #heard = new Map<string, number>();
  /** The highest stamp of any name. */
  highest: number | undefined = undefined;
  /** The highest stamp of the events that were sent before this node joined. It stands for all their names. */
  skippedStamp: number | undefined = undefined;
  /** Called after an entry of {@linkcode delivered} has changed. */
  onChanged: (key: string) => void = () => {};

  /** The stamp for a new event: the wall clock, unless this node has heard of a later stamp of this name. */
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

  /** This node has skipped events. @param stamp the highest stamp that a member knows which has them. */
  onSkipped(stamp: number): void {
    this.skippedStamp = latest(this.skippedStamp, stamp);
    this.highest = latest(this.highest, stamp);
  }

  /** Records the delivery of an event. @returns false if a newer event with this name was delivered before. */
  onDelivered(name: string, event: EventNumber): boolean {
    const key = keyOf(name);
    const known = this.delivered.get(key);
    if (known !== undefined && !isNewer(event, known)) return false;
    setNewest(this.delivered, key, event, NAMES_MAX);
    this.onChanged(key);
    return true;
  }
}

/** The key of a name in the tables. The key of a key is the same key. */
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
