/**
 * Builds the real platform, runs the command, and ends the process with the command's exit code, or with 141 if the
 * reader of the output has closed the pipe.
 *
 * No other file of the program imports the real platform or calls `Deno.exit`.
 */
import { faultText } from "./lib/base/error_text.ts";
import { printableLine } from "./lib/base/printable.ts";
import { runCli } from "./lib/cli/dispatcher.ts";
import { createPlatform } from "./lib/platform/deno_platform.ts";

/** Short commands end before this time. The threads that have written the first output still exist then. */
const LONG_RUN_MS = 2_000;

const platform = createPlatform();

// Unlike `setTimeout`, this timer loads none of Deno's modules.
const longRun = AbortSignal.timeout(LONG_RUN_MS);
longRun.onabort = async () => (await import("./lib/platform/process/spare_threads.ts")).keepThreads();

let isDying = false;

/**
 * Prints an unexpected error in one line and ends the process with exit code 1. The cause is a bug in this program,
 * or the operating system refused something that every command needs.
 */
async function die(error: unknown): Promise<void> {
  if (isDying) return;
  isDying = true;
  platform.ui.err(`serf: internal error: ${printableLine(faultText(error))}\n`);
  // Write the waiting log lines before the exit. They can show the cause of the error.
  await platform.ui.flush();
  Deno.exit(1);
}

addEventListener("error", (event) => {
  event.preventDefault();
  die(event.error);
});
addEventListener("unhandledrejection", (event) => {
  event.preventDefault();
  die(event.reason);
});

/**
 * Runs the command. This code is in a function, because the build makes a script of the program (scripts/executable/bundle.ts). A
 * script cannot use `await` outside of functions.
 */
async function main(): Promise<void> {
  const code = await runCli(Deno.args, platform);
  await platform.ui.flush();
  Deno.exit(platform.ui.exitCode(code));
}

main().catch(die);
