/** Reads from /proc how much memory a process uses, how many files it has open, and how it treats signals. */

/** The current anonymous memory in KiB. */
export async function anonymousKib(pid: number): Promise<number> {
  return await statusKib(pid, "RssAnon");
}

/** The maximum resident memory since the start of the process, in KiB. */
export async function peakKib(pid: number): Promise<number> {
  return await statusKib(pid, "VmHWM");
}

async function statusKib(pid: number, field: string): Promise<number> {
  const status = await Deno.readTextFile(`/proc/${pid}/status`);
  return Number(status.match(new RegExp(`^${field}:\\s+([0-9]+)`, "m"))![1]);
}

/** Number of open files, sockets included. */
export async function openFiles(pid: number): Promise<number> {
  let count = 0;
  for await (const _ of Deno.readDir(`/proc/${pid}/fd`)) count++;
  return count;
}

/** Raises the process's limit of open files to `count`. This needs root if `count` is greater than the hard limit. */
export async function allowOpenFiles(pid: number, count: number): Promise<void> {
  const limits = await Deno.readTextFile(`/proc/${pid}/limits`);
  if (Number(limits.match(/^Max open files\s+([0-9]+)/m)![1]) >= count) return;
  const args = [`--pid=${pid}`, `--nofile=${count}:${count}`];
  const { success, stderr } = await new Deno.Command("prlimit", { args, stdout: "null", stderr: "piped" })
    .output();
  if (!success) throw new Error(new TextDecoder().decode(stderr));
}

const SIGNAL_NUMBERS = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGUSR1: 10, SIGTERM: 15 } as const;

/** Which of the common signals are ignored (`SigIgn`) or caught (`SigCgt`), given the text of /proc/PID/status. */
export function signalsIn(status: string, field: "SigIgn" | "SigCgt"): string[] {
  const mask = BigInt(`0x${status.match(new RegExp(`^${field}:\\s+(\\w+)`, "m"))![1]}`);
  return Object.entries(SIGNAL_NUMBERS).filter(([, number]) => mask & 1n << BigInt(number - 1))
    .map(([name]) => name);
}
