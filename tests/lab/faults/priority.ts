/** Raises the priority of a process, for tests that measure its timing. */
import { runCommand } from "../agents.ts";

const RENICE = "/usr/bin/renice";
/** The nice values of raised priorities. Ordinary processes have 0. */
export const Priority = { raised: "-8", urgent: "-15", highest: "-20" } as const;

/**
 * Raises the priority of all threads of a process. Has no effect without root.
 *
 * @returns an object whose disposal restores the priority.
 */
export async function makeUrgent(pid: number, priority: string = Priority.urgent): Promise<AsyncDisposable> {
  const threads = await Array.fromAsync(Deno.readDir(`/proc/${pid}/task`), ({ name }) => name);
  const set = async (value: string) => {
    await runCommand(RENICE, ["-n", value, "-p", ...threads]).catch(() => {});
  };
  await set(priority);
  return { [Symbol.asyncDispose]: () => set("0") };
}
