/**
 * Keeps spare threads alive so that the process does not crash when its user or cgroup reaches the thread limit.
 *
 * Deno uses a thread pool for output, file access and name resolution. Idle threads exit after 10 s, so the pool can
 * become empty. If the OS then refuses to create a thread, Deno aborts with "OS can't spawn worker thread". As long as
 * one thread remains, Deno queues the work instead.
 */
import { signalAlarm } from "../alarms.ts";
import { occupyThread } from "./c_library.ts";

/** Less than half the idle timeout of a pool thread. */
const ERRAND_MS = 4_000;

/**
 * Keeps two threads in the pool until the process exits. One gets a trivial task every few seconds, so it stays alive
 * and available for work. The other never goes idle, so the pool is not empty even after the process was paused for a
 * long time.
 */
export function keepThreads(): void {
  void occupyThread();
  signalAlarm(runErrand, ERRAND_MS);
}

/** Gives the pool a task, even if the previous one is still queued. Deno tries to start a thread only for a new task. */
function runErrand(): void {
  Deno.lstat("/dev/null").catch(() => {});
  signalAlarm(runErrand, ERRAND_MS);
}
