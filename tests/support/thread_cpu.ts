/** The CPU time of this thread. It does not include the time in which other threads run. */

/** @returns milliseconds, or undefined on systems other than Linux. */
export function threadCpuMs(): number | undefined {
  try {
    return Number(Deno.readTextFileSync("/proc/thread-self/schedstat").split(" ", 1)[0]) / 1e6;
  } catch {
    return undefined;
  }
}

/** @returns the CPU time that `work` takes, in steps of a few milliseconds. Always 0 on systems other than Linux. */
export function cpuMsOf(work: () => void): number {
  const beforeMs = threadCpuMs() ?? 0;
  work();
  return (threadCpuMs() ?? 0) - beforeMs;
}
