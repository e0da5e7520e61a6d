/**
 * Closes Deno's debugger port. If the port stayed open, any local user could run code inside the agent.
 *
 * Since Deno 2.9.2, SIGUSR1 makes `deno run` open a debugger on 127.0.0.1:9229. This behavior cannot be disabled. The
 * port opens only after the signal listeners have run, so a listener cannot close it directly. Instead, this module
 * polls for an open port after each signal.
 */

/** The polling interval, which is also roughly how long the debugger port stays open. */
const CHECK_MS = 2;
/** How many times to poll the debugger port after a signal. */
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
