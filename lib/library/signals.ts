/** Helpers for cancelling library calls with an `AbortSignal`. */
import type { CallOptions } from "./cluster.ts";

/**
 * The abort callbacks for each signal. They share a single event listener, because Node.js prints a warning if a signal
 * has more than 10 listeners.
 */
const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Extracts the abort signal from a call's options.
 *
 * Values such as strings and numbers are ignored, so that a method like `leave` can be used as an event listener. For
 * example, `process.on` passes the string "SIGTERM" where the options would be.
 * @throws {TypeError} if `options.signal` is not an `AbortSignal`, or if the caller passed `signal` instead of
 *   `{ signal }`.
 */
export function signalOf(options: CallOptions | undefined): AbortSignal | undefined {
  const signal = options?.signal;
  if (signal === undefined ? !isSignal(options) : isSignal(signal)) return signal;
  throw new TypeError("Pass an AbortSignal as the option `signal`, such as { signal: controller.signal }");
}

/**
 * True if the value looks like an `AbortSignal`. Avoids `instanceof`, because test frameworks may replace the class.
 */
function isSignal(value: unknown): boolean {
  return typeof Object(value).aborted === "boolean" && typeof Object(value).addEventListener === "function";
}

/**
 * Calls `listener` when the signal is aborted, or immediately if it already was.
 * @returns a function that removes the listener.
 */
export function onAbort(signal: AbortSignal | undefined, listener: (reason: unknown) => void): () => void {
  if (signal?.aborted) listener(signal.reason);
  if (signal === undefined || signal.aborted) return () => {};
  const all = callbacks.get(signal) ?? listenTo(signal);
  const callback = () => listener(signal.reason);
  all.add(callback);
  return () => void all.delete(callback);
}

function listenTo(signal: AbortSignal): Set<() => void> {
  const all = new Set<() => void>();
  callbacks.set(signal, all);
  signal.addEventListener("abort", () => all.forEach((callback) => callback()), { once: true });
  return all;
}

/**
 * Runs `work` unless the signal is already aborted.
 * @param undo called if the signal is aborted while `work` is running. Aborting does not itself stop the work.
 * @throws the abort reason, as soon as the signal is aborted.
 */
export function abortable<T>(
  options: CallOptions | undefined,
  work: (signal: AbortSignal | undefined) => Promise<T>,
  undo: (running: Promise<T>) => void = () => {},
): Promise<T> {
  return new Promise((resolve, reject) => {
    const signal = signalOf(options);
    if (signal?.aborted) return reject(signal.reason);
    const running = work(signal);
    const forget = onAbort(signal, (reason) => {
      reject(reason);
      undo(running);
    });
    running.then(forget, forget);
    running.then(resolve, reject);
  });
}

/** Closes a member or client as soon as it finishes starting. Used when the application aborts startup. */
export function closeLater(starting: Promise<{ close(): void }>): void {
  starting.then((started) => started.close(), () => {});
}
