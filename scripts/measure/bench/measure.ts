/** Reads CPU time, memory and network counters from /proc, and times commands. */
import { sleep } from "../../../tests/lab/agents.ts";

/** CPU time of all current threads of a process, in microseconds. */
export async function cpuMicros(pid: number): Promise<number> {
  let nanos = 0;
  for await (const task of Deno.readDir(`/proc/${pid}/task`)) {
    const text = await Deno.readTextFile(`/proc/${pid}/task/${task.name}/schedstat`).catch(() => "0");
    nanos += Number(text.split(" ")[0]);
  }
  return nanos / 1000;
}

/** Resident memory of a process in KiB: the total, and the anonymous part. */
export async function memoryKib(pid: number): Promise<{ resident: number; anonymous: number }> {
  const text = await Deno.readTextFile(`/proc/${pid}/status`);
  const field = (name: string) => Number(text.match(new RegExp(`^${name}:\\s+([0-9]+)`, "m"))?.[1] ?? 0);
  return { resident: field("VmRSS"), anonymous: field("RssAnon") };
}

/** The UDP datagrams sent and the TCP connections opened so far, by all processes in this network namespace. */
export async function networkCounters(): Promise<{ datagrams: number; connections: number }> {
  const lines = (await Deno.readTextFile("/proc/net/snmp")).split("\n").map((line) => line.split(" "));
  const counter = (protocol: string, name: string) => {
    const [names, values] = lines.filter(([first]) => first === `${protocol}:`);
    return Number(values![names!.indexOf(name)]);
  };
  return { datagrams: counter("Udp", "OutDatagrams"), connections: counter("Tcp", "ActiveOpens") };
}

/** Measures a process for `ms` milliseconds. @returns its CPU time in microseconds per second. */
export async function idleRate(pid: number, ms: number): Promise<number> {
  const before = await cpuMicros(pid);
  const start = performance.now();
  await sleep(ms);
  return (await cpuMicros(pid) - before) / ((performance.now() - start) / 1000);
}

/**
 * Measures the CPU time of process `pid` for one operation. The CPU time that the process uses when idle is subtracted.
 * @param operations the number of operations that `work` causes.
 * @param work makes the process do all operations, and waits until they are done.
 * @returns microseconds.
 */
export async function cpuPerOperation(
  pid: number,
  operations: number,
  work: () => Promise<void>,
  idleMs = 1_000,
): Promise<number> {
  const idle = await idleRate(pid, idleMs);
  const before = await cpuMicros(pid);
  const start = performance.now();
  await work();
  const seconds = (performance.now() - start) / 1000;
  const spent = await cpuMicros(pid) - before - idle * seconds;
  return Math.max(0, spent) / operations;
}

/** Runs a command, which must succeed. @returns its run time in milliseconds. */
export async function timeCommand(program: string, args: string[]): Promise<number> {
  const startMs = performance.now();
  const { success, stdout, stderr } = await new Deno.Command(program, { args, stdin: "null" }).output();
  if (!success) {
    const [output, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
    throw new Error(`${program} ${args.join(" ")} failed: ${output}${errors}`);
  }
  return performance.now() - startMs;
}
