/** Finds and kills scripts that any agent process may have started. On Windows, scripts end with their agent. */
import { attempt } from "../../base/attempt.ts";
import { once } from "../../base/once.ts";
import type { RunningScript } from "../platform.ts";

interface Process {
  readonly pid: number;
  readonly group: number;
  /** When it started, in a form that stays the same if the clock is set. */
  readonly start: string;
}

/** systemd's `ProcSubset=pid` hides this file. */
const BOOT_ID = "/proc/sys/kernel/random/boot_id";

const constants = once(() => {
  const self = Deno.build.os === "linux" ? readProc("self", "") : askPs("-p", `${Deno.pid}`)[0];
  return {
    bootId: attempt(() => Deno.readTextFileSync(BOOT_ID).trim()) ?? "",
    /** Undefined if /proc belongs to another PID namespace, where our process IDs mean other processes. */
    ownGroup: self?.pid === Deno.pid ? self.group : undefined,
  };
});

/** A script's shell leads its own process group. A script that has replaced itself with this agent is over. */
export function findScript(pid: number): RunningScript | undefined {
  const { ownGroup } = constants();
  if (!Number.isInteger(pid) || pid <= 1 || pid === Deno.pid || ownGroup === undefined) return undefined;
  const found = readProcess(pid);
  return found?.group === pid ? { identity: found.start, hasStartedAgent: ownGroup === pid } : undefined;
}

export async function killScript(pid: number): Promise<void> {
  const { endProcessGroup } = await import("./process_group.ts");
  // A script that has started this agent shares its process group with it.
  const others = () =>
    allProcesses().flatMap((each) => each.group === pid && each.pid !== Deno.pid ? each.pid : []);
  await endProcessGroup(pid, constants().ownGroup === pid ? others : undefined);
}

function readProcess(pid: number): Process | undefined {
  return Deno.build.os === "linux" ? readProc(`${pid}`) : askPs("-p", `${pid}`)[0];
}

function allProcesses(): Process[] {
  if (Deno.build.os !== "linux") return askPs("-A");
  const entries = attempt(() => [...Deno.readDirSync("/proc")]) ?? [];
  return entries.flatMap(({ name }) => /^\d+$/.test(name) && readProc(name) || []);
}

/** Undefined for a process that has exited, even if nobody has reaped it. See proc_pid_stat(5). */
function readProc(entry: string, bootId: string = constants().bootId): Process | undefined {
  const stat = attempt(() => Deno.readTextFileSync(`/proc/${entry}/stat`));
  if (stat === undefined) return undefined;
  // The second field is the program's name, which may contain anything.
  const [state, _parent, group, ...rest] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  if (state === "Z" || state === "X") return undefined;
  return { pid: parseInt(stat), group: Number(group), start: `${bootId} ${rest[16]}` };
}

function askPs(...selection: string[]): Process[] {
  if (Deno.build.os === "windows") return [];
  const args = [...selection, ...["pid=", "pgid=", "state=", "lstart="].flatMap((column) => ["-o", column])];
  const output = attempt(() =>
    new Deno.Command("/bin/ps", { args, env: { LC_ALL: "C", TZ: "UTC" } }).outputSync()
  );
  const lines = new TextDecoder().decode(output?.stdout).matchAll(/^ *(\d+) +(\d+) +[^Z ]\S* +(.*\S)/gm);
  return Array.from(
    lines,
    ([, pid, group, start]) => ({ pid: Number(pid), group: Number(group), start: start! }),
  );
}
