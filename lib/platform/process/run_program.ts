/**
 * Runs a command as the main program and exits when it finishes. This is the only module in the program that calls
 * `Deno.exit`.
 */
import { faultText } from "../../base/error_text.ts";
import { printableLine } from "../../base/printable.ts";
import { signalAlarm } from "../alarms.ts";
import type { Ui } from "../platform.ts";
import { keepIgnoredSignals } from "./ignored_signals.ts";
import { finishInputs } from "./pending_inputs.ts";
import { exitOnFatalSignals } from "./pid_one.ts";

/** Short commands exit within this time, and the threads that wrote the first output are still alive when it is up. */
const LONG_RUN_MS = 2_000;

/**
 * Runs the command, and ends the process with its exit code, or with 141 if the reader of the output has closed the
 * pipe. An unexpected error is printed in one line, and the exit code is 1. Its cause is a bug in this program, or the
 * operating system refused something that every command needs.
 */
export function runProgram(ui: Ui, command: (args: readonly string[]) => Promise<number>): void {
  // After half a second, `deno run` adds a listener of its own, for SIGUSR1. The executable does not, so it can leave
  // this check to its first listener, which most commands never add. If Deno needs more than that half second to
  // load the source files, as it can on the first run, the check comes too late.
  if (!Deno.build.standalone) keepIgnoredSignals();
  if (Deno.pid === 1) exitOnFatalSignals(Deno.exit);
  let isDying = false;
  const die = async (error: unknown) => {
    if (isDying) return;
    isDying = true;
    ui.err(`serf: internal error: ${printableLine(faultText(error))}\n`);
    // Write the waiting log lines before the exit. They can show the cause of the error.
    await ui.flush();
    Deno.exit(1);
  };
  addEventListener("error", (event) => {
    event.preventDefault();
    die(event.error);
  });
  addEventListener("unhandledrejection", (event) => {
    event.preventDefault();
    die(event.reason);
  });
  signalAlarm(async () => (await import("./spare_threads.ts")).keepThreads(), LONG_RUN_MS);
  command(Deno.args).then(async (code) => {
    await finishInputs();
    await ui.flush();
    Deno.exit(ui.exitCode(code));
  }).catch(die);
}
