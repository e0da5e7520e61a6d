/**
 * Closes Deno's debugger port, which would let any local user run code inside the agent.
 *
 * Since Deno 2.9.2, SIGUSR1 makes `deno run` open a debugger on 127.0.0.1:9229. This behavior cannot be disabled. The
 * port opens shortly after the signal listeners have run.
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
