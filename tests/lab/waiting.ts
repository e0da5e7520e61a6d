/** How tests wait in real time. This file also runs on Node.js. */

/**
 * The deadline for something that must happen. It only ends a test that hangs: a correct program does not come near it,
 * however busy the machine is.
 */
export const PATIENCE_MS = 60_000;

/**
 * Repeats `condition` every `everyMs` until its result is neither undefined nor false, and returns this result. Throws
 * an error with the text `what` after `limitMs`.
 */
export async function eventually<T>(
  what: string,
  limitMs: number,
  condition: () => Promise<T | undefined | false> | T | undefined | false,
  everyMs = 100,
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const value = await condition();
    if (value !== undefined && value !== false) return value;
    if (performance.now() > end) throw new Error(`not within ${limitMs} ms: ${what}`);
    await sleep(everyMs);
  }
}

/** Waits in real time. Only for tests of the full tier. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Waits for the next turn of the event loop. Until then, all callbacks of settled promises have run. */
export function nextTurn(): Promise<void> {
  return sleep(0);
}
