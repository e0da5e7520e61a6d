/**
 * Keeps the process running when its user or its control group has reached the limit of tasks.
 *
 * Deno writes the output, accesses files and resolves names in a pool of threads. A thread of the pool ends after 10 s
 * without work. If the system refuses a new thread, the work waits for one that exists. But if the pool is empty, Deno
 * aborts the process with "OS can't spawn worker thread".
 */
import { signalAlarm } from "../alarms.ts";
import { occupyThread } from "./c_library.ts";

/** Less than half of the time after which an idle thread ends. */
const ERRAND_MS = 4_000;

/**
 * Keeps two threads in the pool until the process ends. One gets an errand every few seconds, so it stays and can work.
 * The other one never becomes idle, so the pool is not empty even after the process was paused for a long time.
 */
export function keepThreads(): void {
  void occupyThread();
  signalAlarm(runErrand, ERRAND_MS);
}

/** Gives the pool a task, even if the previous one still waits. Deno tries to start a thread only for a new task. */
function runErrand(): void {
  Deno.lstat("/dev/null").catch(() => {});
  signalAlarm(runErrand, ERRAND_MS);
}
