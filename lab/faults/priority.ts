/** Raises the priority of a process, for tests that measure its timing. */
import { runCommand } from "../agents.ts";

const RENICE = "/usr/bin/renice";
/** The nice value of a high priority. Ordinary processes have 0. */
const URGENT = "-15";

/**
 * Raises the priority of all threads of a process. Has no effect without root.
 *
 * @returns an object whose disposal restores the priority.
 */
export async function makeUrgent(pid: number): Promise<AsyncDisposable> {
  const threads = await Array.fromAsync(Deno.readDir(`/proc/${pid}/task`), ({ name }) => name);
  const set = async (value: string) => {
    await runCommand(RENICE, ["-n", value, "-p", ...threads]).catch(() => {});
  };
  await set(URGENT);
  return { [Symbol.asyncDispose]: () => set("0") };
}
