/** Promise helpers for sleeping, awaiting a callback, and waiting with a timeout. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

/** Resolves when `work` resolves, or after `limitMs`. @throws the error of `work`, if `work` fails before that. */
export async function waitAtMost(
  clock: Pick<Clock, "arm" | "disarm">,
  work: Promise<unknown>,
  limitMs: number,
): Promise<void> {
  // A program that uses the library may replace Promise with one that lacks withResolvers(), such as Bluebird.
  let timer!: Timer;
  const tooLate = new Promise<void>((resolve) => {
    timer = new Timer(resolve);
  });
  clock.arm(timer, limitMs);
  try {
    await Promise.race([work, tooLate]);
  } finally {
    clock.disarm(timer);
  }
}

/** Resolves after `delayMs`. Other work can run before that, even if `delayMs` is 0. */
export function sleep(clock: Pick<Clock, "arm">, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.arm(new Timer(resolve), delayMs));
}

/** Calls a function of the core, and waits for its callback. Rejects if the function throws or reports an error. */
export function finished(start: (done: (error?: Error) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => start((error) => error === undefined ? resolve() : reject(error)));
}
