/** Prints to the application's standard error, which may be a closed pipe or a file on a full disk. */
import process from "node:process";
import { setImmediate, setTimeout } from "node:timers";
import { attempt } from "../base/attempt.ts";

/** How often to check whether a slow reader has received all output. */
const POLL_MS = 100;

function ignore(): void {}

/**
 * Calls `print`, and keeps a failed write from stopping the application.
 *
 * Deno's console throws. Node.js emits `error` on `process.stderr` later, and its console handles only the first one.
 * An existing listener is not enough, because a `Worker` or a `pipe` adds one that rethrows unless there is another.
 */
export function ignoringWriteErrors(print: () => void): void {
  if (!("Deno" in globalThis) && !process.stderr.listeners("error").includes(ignore)) {
    process.stderr.on("error", ignore);
    setImmediate(stopIgnoring);
  }
  attempt(print);
}

/** Removes the listener once no write can fail anymore, so that it doesn't hide the application's own errors. */
function stopIgnoring(): void {
  if (process.stderr.writableLength > 0) setTimeout(stopIgnoring, POLL_MS).unref();
  else process.stderr.off("error", ignore);
}
