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
 * @returns a promise that resolves when the group has ended, or has received SIGKILL.
 */
export async function endProcessGroup(leader: number): Promise<void> {
  if (Deno.build.os === "windows") return await endTree(leader);
  if (!signalGroup(leader, "SIGTERM")) return;
  // Poll frequently. Once the group has exited, the OS may reuse its ID for another group, which must not receive
  // SIGKILL.
  for (let waitedMs = 0; waitedMs < KILL_PAUSE_MS; waitedMs += CHECK_MS) {
    await pause(CHECK_MS);
    if (!signalGroup(leader, 0)) return;
  }
  signalGroup(leader, "SIGKILL");
}

/**
 * Sends a signal to all processes of a group.
 * @param signal 0 sends no signal, and only checks whether the group exists.
 * @returns false if the group does not exist, or belongs to another user.
 */
function signalGroup(leader: number, signal: Deno.Signal | 0): boolean {
  try {
    Deno.kill(-leader, signal);
    return true;
  } catch (error) {
    // Deno 2.4 rejects signal 0. `process` is only the fallback, because Deno 2.9 compiles dozens of modules for it.
    return error instanceof TypeError && attempt(() => process.kill(-leader, signal)) === true;
  }
}

async function endTree(leader: number): Promise<void> {
  const args = ["/PID", String(leader), "/T", "/F"];
  await new Deno.Command("taskkill", { args, stdin: "null", stdout: "null", stderr: "null" }).output();
}
