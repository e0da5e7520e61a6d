/**
 * Updates the zone in short steps, and holds queries back until it is current. Indexing 10 000 members in one step takes
 * over a second, and the agent would miss probes meanwhile.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Zone } from "./zone.ts";

/** A step takes about 10 ms. A request can wait for two steps and a garbage collection. */
const STEP_RECORDS = 2_500;
const STEP_QUERIES = 64;
/**
 * The time between steps, in which the agent reads its sockets. While the index grows, the garbage collector's own steps
 * would fill a shorter pause, and Deno reads no socket if the next timer is already due.
 */
const INDEX_PAUSE_MS = 5;
const QUERY_PAUSE_MS = 1;

export class ZoneLoader {
  readonly #zone: Zone;
  readonly #clock: Clock;
  readonly #timer = new Timer(() => this.#step());
  readonly #waiting: (() => void)[] = [];
  #isBehind = false;

  constructor(zone: Zone, clock: Clock) {
    this.#zone = zone;
    this.#clock = clock;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Updates the zone if that takes only one step. @returns true if a query can be answered now. */
  tryLoad(): boolean {
    if (this.#isBehind) return false;
    this.#isBehind = !this.#zone.refresh(STEP_RECORDS);
    if (this.#isBehind) this.#clock.arm(this.#timer, INDEX_PAUSE_MS);
    return !this.#isBehind;
  }

  /** Calls `onCurrent` once the zone is current, or at {@linkcode close}. Use it after `tryLoad` has returned false. */
  wait(onCurrent: () => void): void {
    this.#waiting.push(onCurrent);
  }

  close(): void {
    this.#clock.disarm(this.#timer);
    for (const onCurrent of this.#waiting.splice(0)) onCurrent();
  }

  #step(): void {
    this.#isBehind = false;
    if (!this.tryLoad()) return;
    if (this.#waiting.length > STEP_QUERIES) this.#clock.arm(this.#timer, QUERY_PAUSE_MS);
    for (const onCurrent of this.#waiting.splice(0, STEP_QUERIES)) onCurrent();
  }
}
