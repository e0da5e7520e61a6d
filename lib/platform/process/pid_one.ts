/**
 * Lets signals stop a command that runs as PID 1, as in a container without `--init`.
 *
 * The kernel never applies a signal's default action to PID 1, so a signal without a listener would do nothing. It can
 * also crash the process: Deno imitates the default action by raising the signal again, and calls `abort()` if the
 * process survives. The kernel discards SIGABRT too, so glibc resorts to an instruction that causes a segfault.
 */
import { hasListener, ignoredSignals, keepIgnoredSignals } from "./ignored_signals.ts";

const FATAL_SIGNALS = [["SIGHUP", 1], ["SIGINT", 2], ["SIGQUIT", 3], ["SIGTERM", 15]] as const;

/**
 * When a signal arrives that the command neither handles nor ignores, calls `exit` with the code that a shell would
 * report. Call this before the command adds its own listeners, so that they are still registered during the check.
 */
export function exitOnFatalSignals(exit: (code: number) => void): void {
  const isIgnored = ignoredSignals();
  keepIgnoredSignals();
  for (const [signal, number] of FATAL_SIGNALS) {
    if (isIgnored?.(number)) continue;
    Deno.addSignalListener(signal, () => {
      if (!hasListener(signal)) exit(128 + number);
    });
  }
}
