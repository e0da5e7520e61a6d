/** Runs scripts, such as event handlers and health checks, in a shell. */
import { lineEndsCommand } from "../../base/shell_command.ts";
import { encodeText } from "../../base/byte_text.ts";
import { attempt } from "../../base/attempt.ts";
import { startFailureText } from "../go_errors.ts";
import type { ScriptOptions, ScriptResult } from "../platform.ts";
import { deliveryOf, type InputDelivery } from "./input_delivery.ts";
import { restoreOpenFiles } from "./open_files.ts";
import { trackInput } from "./pending_inputs.ts";
import { endProcessGroup } from "./process_group.ts";
import { ScriptInput, ScriptOutput } from "./script_pipes.ts";
import { childDirectory, fromStartDirectory } from "../files/working_directory.ts";

const SHELL = "/bin/sh";

/**
 * The variables with which systemd tells the agent how to report to it (sd_notify). A script that inherits them can
 * report in the agent's name: `systemd-notify`, and programs such as HAProxy, do that.
 */
const FORGET_SERVICE_MANAGER = "unset NOTIFY_SOCKET WATCHDOG_USEC WATCHDOG_PID; ";

/** A shell command that runs `/bin/sh -c SCRIPT`, as HashiCorp's agents do. `$1` is the script. */
const RUN_SCRIPT = `exec ${SHELL} -c "$1"`;
/** Sends standard output and standard error to one pipe, which keeps their order. */
const JOIN_OUTPUTS = "exec 2>&1; ";
/** Runs the script in this variable, which it doesn't pass on. */
const UNLISTED = { variable: "SERF_SCRIPT", script: 'eval "unset SERF_SCRIPT; $SERF_SCRIPT"' };

/**
 * Runs a script in a shell. The shell has its own session and process group, so Ctrl+C at the agent's terminal does not
 * stop the script. The script can outlive the agent. On Windows, it shares the agent's console, and ends with the
 * agent.
 *
 * @returns the result, after the shell has ended and its output was read. Background processes of the script continue.
 * @throws {Error} with Go's text, when the shell cannot be started: `fork/exec /bin/sh: no such file or directory`.
 */
export async function runScript(script: string, options: ScriptOptions): Promise<ScriptResult> {
  const delivery = deliveryOf(options.input, undefined, options.beforeRelease !== undefined);
  try {
    return await run(script, options, delivery);
  } finally {
    delivery.dispose();
  }
}

async function run(script: string, options: ScriptOptions, delivery: InputDelivery): Promise<ScriptResult> {
  const { env, onOutput, onErrorOutput } = options;
  const hasErrorPipe = onErrorOutput !== undefined || Deno.build.os === "windows";
  const child = options.isUnlisted && Deno.build.os !== "windows"
    ? start(UNLISTED.script, { ...env, [UNLISTED.variable]: script }, hasErrorPipe, delivery.prelude)
    : start(script, env, hasErrorPipe, delivery.prelude);
  options.onStart?.(child.pid);
  const ready = Promise.all([delivery.prepare(), options.beforeRelease?.(child.pid)]);
  const input = new ScriptInput(child.stdin, ready.then(([bytes]) => bytes));
  if (delivery.isGated) trackInput(input.written.then(options.onReleased));
  else options.onReleased?.();
  const output = new ScriptOutput(script, [
    [child.stdout, onOutput],
    ...hasErrorPipe ? [[child.stderr, onErrorOutput ?? onOutput] as const] : [],
  ]);
  let groupEnd = Promise.resolve();
  const onAbort = () => {
    groupEnd = endProcessGroup(child.pid);
  };
  options.abort?.addEventListener("abort", onAbort);
  if (options.abort?.aborted === true) onAbort();
  const status = await child.status;
  options.abort?.removeEventListener("abort", onAbort);
  await groupEnd;
  const rest = await output.finish();
  return {
    failure: failureText(status, script),
    inputFailure: await input.finish(),
    outputEnd: rest?.end,
    cutOff: rest?.cutOff,
  };
}

function start(
  script: string,
  env: Readonly<Record<string, string>>,
  hasErrorPipe: boolean,
  prelude: string,
): Deno.ChildProcess {
  if (Object.values(env).some((value) => value.includes("\0"))) {
    throw new Error("exec: environment variable contains NUL");
  }
  const common = { cwd: childDirectory(), stdin: "piped", stdout: "piped" } as const;
  try {
    if (Deno.build.os === "windows") {
      // A detached `cmd` has no console. Each program that it starts would open one, and print there instead of to the
      // pipe. Unlike other programs, `cmd` does not understand escaped quotes. With /S, it only strips the outer pair.
      const shell = { args: ["/S", "/C", `"${script}"`], windowsRawArguments: true };
      return new Deno.Command("cmd", { ...common, ...shell, env: { ...env }, stderr: "piped" }).spawn();
    }
    const { plain, exports } = splitEnvironment(env);
    const run = prelude + (hasErrorPipe ? RUN_SCRIPT : JOIN_OUTPUTS + RUN_SCRIPT);
    const args = ["-c", restoreOpenFiles() + FORGET_SERVICE_MANAGER + exports + run, "sh", script];
    const stderr = hasErrorPipe ? "piped" : "null";
    return new Deno.Command(SHELL, { ...common, args, env: plain, stderr, detached: true }).spawn();
  } catch (error) {
    throw new Error(`fork/exec ${SHELL}: ${startFailureText(error)}`, { cause: error });
  }
}

/**
 * Splits the environment variables, because Deno can only pass valid UTF-8 to a process. But `SERF_USER_EVENT`, the
 * name of a user event, can have any bytes.
 *
 * @returns `plain`: the variables with valid UTF-8. `exports`: shell commands that set the other variables.
 */
function splitEnvironment(
  env: Readonly<Record<string, string>>,
): { plain: Record<string, string>; exports: string } {
  const plain: Record<string, string> = {};
  let exports = "";
  for (const [name, value] of Object.entries(env)) {
    if (value.isWellFormed()) {
      plain[name] = value;
      continue;
    }
    const octal = Array.from(encodeText(value), (byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("");
    // `$(...)` strips trailing newlines. Appending an `x` preserves them.
    exports += `${name}=$(printf '${octal}x'); ${name}=\${${name}%x}; export ${name}; `;
  }
  return { plain, exports };
}

/** Returns the text of Go's `ExitError`, such as `exit status 3`; undefined for success. */
function failureText({ code, signal }: Deno.CommandStatus, script: string): string | undefined {
  if (signal !== null) return `signal: ${SIGNAL_TEXTS[signal] ?? signal}`;
  if (code === 0) return undefined;
  const [file] = script.trim().split(/\s/);
  const advice = CANNOT_RUN.includes(code) && hasWindowsLineEnds(file!) ? lineEndsAdvice(file!) : "";
  return `exit status ${code}${advice}`;
}

/** A shell's exit codes for a missing interpreter: 126 in bash before 5.2, and 127 in other shells. */
const CANNOT_RUN = [126, 127];

/**
 * True if the first line of a script is `#!/bin/sh` with a carriage return. The system then looks for an interpreter
 * with the carriage return in its name.
 */
function hasWindowsLineEnds(path: string): boolean {
  return attempt(() => {
    // Opening or reading a FIFO or a terminal could block the agent forever.
    if (!Deno.statSync(fromStartDirectory(path)).isFile) return false;
    using file = Deno.openSync(fromStartDirectory(path));
    const start = new Uint8Array(256);
    const length = file.readSync(start) ?? 0;
    return /^#!.*\r\n/.test(new TextDecoder().decode(start.subarray(0, length)));
  }) ?? false;
}

function lineEndsAdvice(path: string): string {
  return `: ${path} has Windows line endings. Run: ${lineEndsCommand(path, Deno.build.os)}`;
}

/** Go's names for the signals that usually end a process. For all others, Deno's name is used. */
const SIGNAL_TEXTS: Readonly<Partial<Record<Deno.Signal, string>>> = {
  SIGABRT: "aborted",
  SIGALRM: "alarm clock",
  SIGBUS: "bus error",
  SIGFPE: "floating point exception",
  SIGHUP: "hangup",
  SIGILL: "illegal instruction",
  SIGINT: "interrupt",
  SIGKILL: "killed",
  SIGPIPE: "broken pipe",
  SIGQUIT: "quit",
  SIGSEGV: "segmentation fault",
  SIGTERM: "terminated",
  SIGTRAP: "trace/breakpoint trap",
  SIGUSR1: "user defined signal 1",
  SIGUSR2: "user defined signal 2",
};
