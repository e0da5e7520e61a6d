/** Sleep and timeout helpers. They always use real time, even when a test replaces the agent's clock. */

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Returns the result of `promise`, or `late` if there is no result after `limitMs`. */
export async function within<T>(limitMs: number, promise: Promise<T>, late: T): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const limit = new Promise<T>((resolve) => {
    timer = setTimeout(() => resolve(late), limitMs);
  });
  const value = await Promise.race([promise, limit]);
  clearTimeout(timer);
  return value;
}
