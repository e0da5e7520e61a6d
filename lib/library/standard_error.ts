/** Prints to the application's standard error, which may be a closed pipe or a file on a full disk. */
import process from "node:process";
import timers from "node:timers";
import { attempt } from "../base/attempt.ts";

/** Saved now, because an application's tests may replace it with a fake timer that never fires. */
const { setTimeout } = timers;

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
  // A test may have replaced the stream with an object that lacks most methods.
  if (!("Deno" in globalThis)) attempt(() => startIgnoring(process.stderr));
  attempt(print);
}

function startIgnoring(stream: typeof process.stderr): void {
  if (stream.listeners("error").includes(ignore)) return;
  stream.on("error", ignore);
  setTimeout(() => stopIgnoring(stream), 0).unref();
}

/** Removes the listener once no write can fail anymore, so that it doesn't hide the application's own errors. */
function stopIgnoring(stream: typeof process.stderr): void {
  attempt(() => {
    if (stream.writableLength > 0) setTimeout(() => stopIgnoring(stream), POLL_MS).unref();
    else stream.removeListener("error", ignore);
  });
}
