/** Lets a command return early when it receives a signal such as SIGINT. */
import type { ClientPlatform, SignalName } from "../platform/platform.ts";

/**
 * Returns the result of `work`. If one of the signals arrives first, returns the result of `onInterrupt` instead,
 * without stopping `work`.
 */
export async function interruptible(
  platform: ClientPlatform,
  onInterrupt: () => number,
  work: () => Promise<number>,
  signals: readonly SignalName[] = ["SIGINT"],
): Promise<number> {
  const { promise: interrupted, resolve } = Promise.withResolvers<number>();
  const unlisteners = signals.map((name) => platform.onSignal(name, () => resolve(onInterrupt())));
  try {
    return await Promise.race([interrupted, work()]);
  } finally {
    for (const unlisten of unlisteners) unlisten();
  }
}
