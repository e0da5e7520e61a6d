/** Detects when the event loop was blocked for so long that other members may have declared this member failed. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

/** How often to check for an event loop pause. A pause's length may be overestimated by up to one interval. */
const TICK_MS = 500;

export class PauseWatch {
  readonly #clock: Clock;
  readonly #timer = new Timer(() => this.#onTick());
  readonly #lengthMsMin: number;
  readonly #onPause: (lengthMs: number) => void;
  #tickMs: number;

  constructor(clock: Clock, lengthMsMin: number, onPause: (lengthMs: number) => void) {
    this.#clock = clock;
    this.#lengthMsMin = lengthMsMin;
    this.#onPause = onPause;
    this.#tickMs = clock.nowMs();
    clock.arm(this.#timer, TICK_MS);
  }

  stop(): void {
    this.#clock.disarm(this.#timer);
  }

  #onTick(): void {
    const nowMs = this.#clock.nowMs();
    const lengthMs = nowMs - this.#tickMs;
    this.#tickMs = nowMs;
    this.#clock.arm(this.#timer, TICK_MS);
    if (lengthMs >= this.#lengthMsMin) this.#onPause(lengthMs);
  }
}
