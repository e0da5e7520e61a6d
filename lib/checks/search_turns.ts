/**
 * Makes the checks that search the process list take turns. A `pgrep -f NAME` would find any other `pgrep` for that name
 * that runs at the same time, and pass although the service is down.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { CheckSpec } from "./check_spec.ts";

/** A search takes a few milliseconds. A run that takes longer is doing something else, and must not delay the others. */
const TURN_MS_MAX = 250;
/** Turns get shorter if all of them would take longer than this, because a rollout needs a result every second. */
const ROUND_MS_MAX = 1_000;

export class SearchTurns {
  readonly #clock: Clock;
  readonly #timer = new Timer(() => this.#next());
  /** The callback that starts each check that takes turns. */
  readonly #checks = new Set<() => void>();
  /** The ones that are waiting, oldest first. */
  readonly #waiting = new Set<() => void>();
  #holder: (() => void) | undefined = undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param start called when the check may run. It also identifies the check, so always pass the same function. */
  take({ kind, target }: CheckSpec, start: () => void): void {
    if (kind !== "command" || !/\b(pgrep|pkill)\b/.test(target)) return start();
    this.#checks.add(start);
    this.#waiting.add(start);
    if (this.#holder === undefined) this.#next();
  }

  /** Call this when the check's command has exited. */
  release(start: () => void): void {
    this.#waiting.delete(start);
    if (this.#holder === start) this.#next();
  }

  /** Call this when the check is stopped. */
  remove(start: () => void): void {
    this.#checks.delete(start);
    this.release(start);
  }

  #next(): void {
    [this.#holder] = this.#waiting;
    if (this.#holder === undefined) return this.#clock.disarm(this.#timer);
    this.#waiting.delete(this.#holder);
    this.#clock.arm(this.#timer, Math.min(TURN_MS_MAX, Math.floor(ROUND_MS_MAX / this.#checks.size)));
    this.#holder();
  }
}
