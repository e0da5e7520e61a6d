/**
 * Provides two ways to schedule a delayed callback: one for long-running cluster members and one for short-lived CLI
 * commands.
 */

/**
 * Calls `callback` once, and keeps the process running until then.
 * @param delayMs whole milliseconds, less than 2^31.
 * @returns a function that cancels the call.
 */
export type Alarm = (callback: () => void, delayMs: number) => () => void;

/**
 * For cluster members. A zero-delay callback runs at the end of the current event loop iteration, because `setTimeout`
 * would wait a millisecond.
 */
export const timeoutAlarm: Alarm = (callback, delayMs) => {
  if (delayMs === 0) return immediateAlarm(callback);
  const timeout = setTimeout(callback, delayMs);
  return () => clearTimeout(timeout);
};

/**
 * An application's tests may install or remove fake timers before the alarm is canceled, and then only a flag is safe.
 * The real `clearImmediate` can't cancel a fake immediate. Saving the fake one is no better: called after `reset()`, the
 * fake of `node:test` breaks the next test's fake timers.
 */
function immediateAlarm(callback: () => void): () => void {
  const before = immediateFunctions();
  let isCanceled = false;
  const immediate = setImmediate(() => {
    if (!isCanceled) callback();
  });
  return () => {
    isCanceled = true;
    const { set, clear } = immediateFunctions();
    // Fake timers replace both functions, whereas a spy replaces only one.
    if (set === before.set || clear === before.clear) clear?.(immediate);
  };
}

/**
 * Either function may be missing in Jest's jsdom environment. They can't be read from `globalThis`, because Deno 2.4
 * gives each CommonJS module its own.
 */
function immediateFunctions(): { set: unknown; clear: typeof clearImmediate | undefined } {
  return {
    set: typeof setImmediate === "function" ? setImmediate : undefined,
    clear: typeof clearImmediate === "function" ? clearImmediate : undefined,
  };
}

/** Ignores the delay, and calls back before any socket is read. */
export const microtaskAlarm: Alarm = (callback) => {
  let isCanceled = false;
  // In Deno, this is faster than queueMicrotask().
  void Promise.resolve().then(() => isCanceled || callback());
  return () => isCanceled = true;
};

/**
 * For commands, and only on Deno. In Deno 2.9, the first `setTimeout` compiles 22 modules of Node.js, and this alarm
 * compiles none. A canceled alarm takes memory until its delay has passed, so it does not suit an agent.
 */
export const signalAlarm: Alarm = (callback, delayMs) => {
  const signal = AbortSignal.timeout(delayMs);
  const listener = () => callback();
  signal.addEventListener("abort", listener);
  return () => signal.removeEventListener("abort", listener);
};
