/** Kills a script along with every process in its process group. */
import { attempt } from "../../base/attempt.ts";
import { pause } from "../waiting.ts";

/** The time between SIGTERM and SIGKILL. */
const KILL_PAUSE_MS = 5_000;
/** How often to check whether the process group still exists. */
const CHECK_MS = 50;

/**
 * Sends SIGTERM to the process group, and SIGKILL if a process of the group still exists after a pause. On Windows,
 * which has no process groups, ends the process and its children at once.
 *
 * @param leader the process ID of the group's first process.
 * @param members lists the processes to signal, if some of the group must be spared.
 * @returns a promise that resolves when the group has ended, or has received SIGKILL.
 */
export async function endProcessGroup(leader: number, members = () => [-leader]): Promise<void> {
  if (Deno.build.os === "windows") return await endTree(leader);
  const signalGroup = (signal: Deno.Signal | 0) => members().filter((each) => send(each, signal)).length > 0;
  if (!signalGroup("SIGTERM")) return;
  // Poll frequently. Once the group has exited, the OS may reuse its ID for another group, which must not receive
  // SIGKILL.
  for (let waitedMs = 0; waitedMs < KILL_PAUSE_MS; waitedMs += CHECK_MS) {
    await pause(CHECK_MS);
    if (!signalGroup(0)) return;
  }
  signalGroup("SIGKILL");
}

/**
 * Sends a signal to a process or, if `target` is negative, to all processes of a group.
 * @param signal 0 sends no signal, and only checks whether the target exists.
 * @returns false if the target does not exist, or belongs to another user.
 */
function send(target: number, signal: Deno.Signal | 0): boolean {
  try {
    Deno.kill(target, signal);
    return true;
  } catch (error) {
    // Deno 2.4 rejects signal 0. `process` is only the fallback, because Deno 2.9 compiles dozens of modules for it.
    return error instanceof TypeError && attempt(() => process.kill(target, signal)) === true;
  }
}

async function endTree(leader: number): Promise<void> {
  const args = ["/PID", String(leader), "/T", "/F"];
  await new Deno.Command("taskkill", { args, stdin: "null", stdout: "null", stderr: "null" }).output();
}
