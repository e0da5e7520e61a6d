/** Waits for states of a process that only Linux shows, if the process prints nothing about them. */
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";

/** @returns the state of each thread, with the number of times that it has stopped running. Empty after the end. */
function threadsOf(pid: number): string[] {
  try {
    return Array.from(Deno.readDirSync(`/proc/${pid}/task`), ({ name }) => {
      const status = Deno.readTextFileSync(`/proc/${pid}/task/${name}/status`);
      return `${/^State:\s(.)/m.exec(status)![1]} ${status.match(/ctxt_switches:\s\d+/g)}`;
    });
  } catch {
    return [];
  }
}

/**
 * Waits until a process has done all that it can do now: all its threads sleep, or it has ended. A thread that only waits
 * for a processor or a disk does not sleep.
 */
export async function untilIdle(pid: number): Promise<void> {
  await eventually(`the process ${pid} is idle`, PATIENCE_MS, () => {
    // One thread can wake another while they are read. Then the second reading differs.
    const threads = threadsOf(pid);
    return threads.every((thread) => /^[SZ]/.test(thread)) && `${threadsOf(pid)}` === `${threads}`;
  }, 10);
}

/** Waits until a thread of a process waits for a disk. */
export async function untilWaitsForDisk(pid: number): Promise<void> {
  await eventually(`the process ${pid} waits for a disk`, PATIENCE_MS, () => {
    return threadsOf(pid).some((thread) => thread.startsWith("D"));
  });
}
