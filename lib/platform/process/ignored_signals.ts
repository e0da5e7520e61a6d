/**
 * Ensures that a signal stays ignored if it was ignored at startup, as SIGHUP is under `nohup`. The program can still
 * listen for the signal explicitly.
 *
 * When the first signal listener is added, Deno 2.9 installs its own handlers for SIGHUP, SIGINT and SIGTERM. A
 * previously ignored signal would then kill the process. This module calls `sigaction` to restore `SIG_IGN`. Unlike a
 * no-op listener, `SIG_IGN` is inherited by child processes.
 *
 * This module loads `sigaction` itself instead of using c_library.ts, which is Linux-only and slower to load.
 */
import { attempt } from "../../base/attempt.ts";
import { C_LIBRARIES, MACOS_C_LIBRARY } from "./c_library_paths.ts";

/** The signals that Deno takes over. Their numbers are the same on Linux and macOS. */
const SIGNALS = [["SIGHUP", 1], ["SIGINT", 2], ["SIGTERM", 15]] as const;
const LINUX_SIGCHLD = 17;

/** Exported for the static build, which links each of these functions into the executable. */
export const FUNCTIONS = { sigaction: { parameters: ["i32", "buffer", "buffer"], result: "i32" } } as const;
type Sigaction = Deno.DynamicLibrary<typeof FUNCTIONS>["symbols"]["sigaction"];

/** A `struct sigaction`. On Linux and macOS, it begins with the handler. */
type Action = BigUint64Array<ArrayBuffer>;
/** The struct has 152 bytes on Linux, and 16 on macOS. */
const ACTION_WORDS = 19;
const SIG_IGN = 1n;

interface IgnoredSignal {
  readonly number: number;
  /** Deno's handler, which must be installed while the signal has listeners. */
  readonly denoAction: Action;
}

/** Those of {@linkcode SIGNALS} that were ignored at startup. */
const ignored = new Map<Deno.Signal, IgnoredSignal>();
const listeners = new Map<Deno.Signal, Set<() => void>>();
let isChecked = false;

/** Must run before the process has a signal listener. Only the first call has an effect. */
export function keepIgnoredSignals(): void {
  if (isChecked) return;
  isChecked = true;
  if (!mayIgnoreAny()) return;
  withSigaction((sigaction) => {
    const found = SIGNALS.filter(([, number]) => {
      const current = newAction();
      sigaction(number, null, current);
      return current[0] === SIG_IGN;
    });
    // Deno installs each handler only once. These listeners make it do that now, and absorb a signal in the meantime.
    const absorb = () => {};
    for (const [signal] of found) Deno.addSignalListener(signal, absorb);
    for (const [signal, number] of found) {
      const denoAction = newAction();
      sigaction(number, newAction(SIG_IGN), denoAction);
      ignored.set(signal, { number, denoAction });
    }
    for (const [signal] of found) Deno.removeSignalListener(signal, absorb);
  });
}

/** Use this instead of `Deno.addSignalListener`. The listener also receives a signal that was ignored at startup. */
export function addSignalListener(signal: Deno.Signal, listener: () => void): void {
  keepIgnoredSignals();
  Deno.addSignalListener(signal, listener);
  listeners.set(signal, (listeners.get(signal) ?? new Set()).add(listener));
  const entry = ignored.get(signal);
  if (entry !== undefined) withSigaction((sigaction) => sigaction(entry.number, entry.denoAction, null));
}

/** Without listeners, a signal that was ignored at startup is ignored again. */
export function removeSignalListener(signal: Deno.Signal, listener: () => void): void {
  listeners.get(signal)?.delete(listener);
  const entry = ignored.get(signal);
  if (entry !== undefined && !hasListener(signal)) {
    withSigaction((sigaction) => sigaction(entry.number, newAction(SIG_IGN), null));
  }
  Deno.removeSignalListener(signal, listener);
}

/** Counts only the listeners from {@linkcode addSignalListener}. */
export function hasListener(signal: Deno.Signal): boolean {
  return (listeners.get(signal)?.size ?? 0) > 0;
}

/**
 * See `Platform.keepExitStatuses`. Deno installs a handler for a signal's first listener, and never removes it. On
 * macOS, it installs one by itself when it starts a child.
 */
export function keepExitStatuses(): void {
  if (!ignoredSignals()?.(LINUX_SIGCHLD)) return;
  const listener = () => {};
  addSignalListener("SIGCHLD", listener);
  removeSignalListener("SIGCHLD", listener);
}

/** @returns a function that tells whether a signal was ignored at the time of this call; undefined without /proc. */
export function ignoredSignals(): ((number: number) => boolean) | undefined {
  const mask = attempt(() => /^SigIgn:\s*(\w+)$/m.exec(Deno.readTextFileSync("/proc/self/status"))?.[1]);
  if (mask === undefined) return undefined;
  return (number) => (BigInt(`0x${mask}`) & 1n << BigInt(number - 1)) !== 0n;
}

/** Opening the C library takes about 1 ms. On Linux, /proc shows much faster that this is usually not needed. */
function mayIgnoreAny(): boolean {
  if (Deno.build.os !== "linux") return Deno.build.os === "darwin";
  const isIgnored = ignoredSignals();
  return isIgnored === undefined || SIGNALS.some(([, number]) => isIgnored(number));
}

function newAction(handler = 0n): Action {
  return new BigUint64Array(ACTION_WORDS).fill(handler, 0, 1);
}

/** Does nothing if the C library cannot be opened. */
function withSigaction(use: (sigaction: Sigaction) => void): void {
  for (const path of Deno.build.os === "darwin" ? [MACOS_C_LIBRARY] : C_LIBRARIES) {
    const library = attempt(() => Deno.dlopen(path, FUNCTIONS));
    if (library === undefined) continue;
    use(library.symbols.sigaction);
    library.close();
    return;
  }
}
