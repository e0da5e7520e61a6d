/** A sample of a process's resources from the kernel. Linux only. */

export interface Usage {
  /** Monotonic time of the sample. */
  readonly atMs: number;
  readonly residentKib: number;
  /** Memory that is not backed by a file: heaps and stacks. */
  readonly anonymousKib: number;
  readonly threads: number;
  /** Number of open file descriptors. */
  readonly files: number;
  /** Number of times that the threads of the process have slept and woken up. */
  readonly wakeUps: number;
}

export function readUsage(pid: number): Usage {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  const field = (text: string, name: string) => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)![1]);
  let wakeUps = 0;
  for (const { name } of Deno.readDirSync(`/proc/${pid}/task`)) {
    wakeUps += field(readIfThere(`/proc/${pid}/task/${name}/status`), "voluntary_ctxt_switches");
  }
  return {
    atMs: performance.now(),
    residentKib: field(status, "VmRSS"),
    anonymousKib: field(status, "RssAnon"),
    threads: field(status, "Threads"),
    files: [...Deno.readDirSync(`/proc/${pid}/fd`)].length,
    wakeUps,
  };
}

/** Reads the status of a thread. The thread can have ended: its wake-ups are then not counted. */
function readIfThere(path: string): string {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return "voluntary_ctxt_switches: 0\n";
  }
}
