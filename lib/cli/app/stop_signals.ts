/** Lets a command clean up before it exits on a signal. */
import type { Platform } from "../../platform/platform.ts";

/** The signals that stop a command, with their numbers. */
const SIGNALS = [["SIGHUP", 1], ["SIGINT", 2], ["SIGTERM", 15]] as const;

/** Calls the listener with the signal's number, until the result is disposed of. */
export function onStopSignal(platform: Platform, listener: (signal: number) => void): Disposable {
  const removers = SIGNALS.filter(([, number]) => !isIgnored(number))
    .map(([signal, number]) => platform.onSignal(signal, () => listener(number)));
  return { [Symbol.dispose]: () => removers.forEach((remove) => remove()) };
}

/** True if the parent process set the signal to be ignored, as `nohup` does. Adding a listener would undo that. */
function isIgnored(signal: number): boolean {
  const mask = /^SigIgn:\s*(\w+)$/m.exec(Deno.readTextFileSync("/proc/self/status"))?.[1] ?? "0";
  return (BigInt(`0x${mask}`) & 1n << BigInt(signal - 1)) !== 0n;
}
