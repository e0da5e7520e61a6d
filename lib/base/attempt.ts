/** A helper for calls whose exceptions can safely be ignored. */

/** Returns the result of `action`; undefined if it throws. Use it when failure is harmless or expected. */
export function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
