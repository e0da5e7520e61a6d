/** Ends the calls of a program when their `AbortSignal` aborts. */
import type { CallOptions } from "./cluster.ts";

/** Node.js warns about a signal with more than 10 listeners. So all calls with one signal share a listener. */
const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Other fields and values are ignored, because programs pass methods such as `leave` to `process.on`.
 * @throws {TypeError} if the field `signal` is something else, or if the signal is not in an object.
 */
export function signalOf(options: CallOptions | undefined): AbortSignal | undefined {
  const signal = options?.signal;
  if (signal === undefined ? !isSignal(options) : isSignal(signal)) return signal;
  throw new TypeError("Pass an AbortSignal as the option `signal`, such as { signal: controller.signal }");
}

/** The class of a signal can be that of a test framework. */
function isSignal(value: unknown): boolean {
  return typeof Object(value).aborted === "boolean" && typeof Object(value).addEventListener === "function";
}

/** Calls `listener` when the signal aborts, or now if it has. @returns a function that removes the listener. */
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
 * Runs `work`, unless the signal has aborted.
 * @param undo called if the signal aborts during the work, which otherwise continues.
 * @throws the reason of the signal, as soon as it aborts.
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

/** Closes what a start or a connect yields after its signal has aborted. */
export function closeLater(starting: Promise<{ close(): void }>): void {
  starting.then((started) => started.close(), () => {});
}
