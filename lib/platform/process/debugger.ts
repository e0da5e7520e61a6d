/**
 * Closes the debugger that `deno run` opens on 127.0.0.1:9229 when it receives SIGUSR1 (Deno 2.9.2 and later). The
 * debugger would let any local user run code inside the agent. Deno opens it shortly after the signal listeners have
 * run, and provides no way to disable this behavior.
 */

/** The time between two checks. The port is open for about this long. */
const CHECK_MS = 2;
/** The number of checks after a signal. */
const CHECKS = 500;

let checksLeft = 0;

/** Call this function at each SIGUSR1. */
export function closeDebugger(): void {
  const isChecking = checksLeft > 0;
  checksLeft = CHECKS;
  if (isChecking) return;
  const inspector = process.getBuiltinModule("node:inspector");
  const timer = setInterval(() => {
    if (inspector.url()) inspector.close();
    if (--checksLeft === 0) clearInterval(timer);
  }, CHECK_MS);
}
