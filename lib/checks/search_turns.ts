/**
 * Makes the checks that search the process list take turns. A `pgrep -f NAME` would find any other `pgrep` for that name
 * that runs at the same time, and pass although the service is down.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { CheckSpec } from "./check_spec.ts";

/** A search takes a few milliseconds. A run that takes longer is doing something else, and must not delay the others. */
const TURN_MS_MAX = 250;

export class SearchTurns {
  readonly #clock: Clock;
  readonly #timer = new Timer(() => this.#next());
  /** The callback that starts each waiting check, oldest first. At most one entry per check. */
  readonly #waiting = new Set<() => void>();
  #holder: (() => void) | undefined = undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param start called when the check may run. It also identifies the check, so always pass the same function. */
  take({ kind, target }: CheckSpec, start: () => void): void {
    if (kind !== "command" || !/\b(pgrep|pkill)\b/.test(target)) return start();
    this.#waiting.add(start);
    if (this.#holder === undefined) this.#next();
  }

  /** Call this when the check's command has exited, or the check is stopped. */
  release(start: () => void): void {
    this.#waiting.delete(start);
    if (this.#holder === start) this.#next();
  }

  #next(): void {
    [this.#holder] = this.#waiting;
    if (this.#holder === undefined) return this.#clock.disarm(this.#timer);
    this.#waiting.delete(this.#holder);
    this.#clock.arm(this.#timer, TURN_MS_MAX);
    this.#holder();
  }
}
