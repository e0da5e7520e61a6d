/**
 * Detects when a steady stream of DNS queries for a service stops. Load balancers poll constantly, so a sudden silence
 * probably means that a load balancer has died.
 */
import { setNewest } from "../base/newest_entries.ts";
import type { Clock } from "../base/ports.ts";

/** The maximum number of names to track. The least recently queried name is evicted first. */
const NAMES_MAX = 64;
/** A longer pause ends a series of queries. */
const PAUSE_MS_MAX = 15_000;
/** A series counts as regular once it has lasted this long. */
const REGULAR_MS = 120_000;
/** A regular series is reported once it has been silent for this long, until the silence exceeds `MEMORY_MS`. */
const SILENCE_MS = 30_000;
const MEMORY_MS = 3_600_000;
/** The client counts as back once a new series lasts this long, so that a manual lookup is not mistaken for it. */
const RETURN_MS = 10_000;

/** Clients stop asking for a member when it leaves. */
const MEMBER_NAME = /\.(?:node|addr)\./;

export interface SilentName {
  /** With the domain. */
  readonly name: string;
  /** The time since the last of the regular queries. */
  readonly ageMs: number;
}

interface Series {
  firstMs: number;
  lastMs: number;
  /** The last query of the last regular series. */
  regularMs: number;
}

export class RegularNames {
  readonly #clock: Clock;
  readonly #names = new Map<string, Series>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * @param exists whether the name exists now. A name that never existed is ignored, but a known name is still tracked
   *   while all its copies are failing.
   */
  add(name: string, exists: boolean): void {
    const known = this.#names.get(name);
    if (known === undefined && (!exists || MEMBER_NAME.test(name))) return;
    const nowMs = this.#clock.nowMs();
    const series = known ?? { firstMs: nowMs, lastMs: nowMs, regularMs: -Infinity };
    if (nowMs - series.lastMs > PAUSE_MS_MAX) series.firstMs = nowMs;
    series.lastMs = nowMs;
    const wasRegular = nowMs - series.regularMs <= MEMORY_MS;
    if (nowMs - series.firstMs >= (wasRegular ? RETURN_MS : REGULAR_MS)) series.regularMs = nowMs;
    setNewest(this.#names, name, series, NAMES_MAX);
  }

  /** The names whose regular queries have ended. */
  get silent(): SilentName[] {
    const nowMs = this.#clock.nowMs();
    return Array.from(
      this.#names,
      ([name, { regularMs }]) => ({ name, ageMs: Math.round(nowMs - regularMs) }),
    )
      .filter(({ ageMs }) => ageMs >= SILENCE_MS && ageMs <= MEMORY_MS);
  }
}
