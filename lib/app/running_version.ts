/**
 * Lets root safely read the files of a running application. The files are read with the permissions of the
 * application's user, so a symlink cannot trick root into reading a protected file.
 */
import { Buffer } from "node:buffer";
import { attempt } from "../base/attempt.ts";
import { decodeBase64 } from "../base/base64.ts";
import type { Platform } from "../platform/platform.ts";
import { type App, AppError, stateDirectory, userOf } from "./app.ts";
import { TEXT_BYTES_MAX } from "./saved_text.ts";
import { outputOf, quote } from "./shell.ts";
import { ENV_SCRIPT, envFileWith, SENT_ENV, variablesIn } from "./variables.ts";

type Host = Pick<Platform, "runScript">;

export interface RunningEnv {
  readonly bytes: Uint8Array;
  /** False if the file was reconstructed from the variables, because the original was not stored with the version. */
  readonly isAsSent: boolean;
}

/** The read timeout. The application could replace a file with a pipe that blocks forever. */
const READ_S = 10;
/** Larger than the limit for `.env`, because the script adds overhead for each variable and each quote in a value. */
const SCRIPT_BYTES_MAX = 8 * TEXT_BYTES_MAX;

export function hasVersion(app: string): boolean {
  return attempt(() => Deno.lstatSync(`${stateDirectory(app)}/current`)) !== undefined;
}

/** The command line that runs a command as the application's user, without root's environment or terminal. */
export function asUserOf(app: string, command: string): string {
  const user = userOf(app);
  return `setsid --wait setpriv --reuid=${user} --regid=${user} --clear-groups --reset-env --no-new-privs ${command}`;
}

/** Like {@linkcode asUserOf}, for a script. The user may be unable to enter root's working directory. */
export function scriptAsUserOf(app: string, script: string): string {
  return `(cd / && ${asUserOf(app, `sh -c ${quote(script)}`)})`;
}

/**
 * Returns this host's processes that are missing from the running version's Procfile. The list is empty if no version
 * is running.
 */
export async function idleProcesses({ name, processes }: App, host: Host): Promise<string[]> {
  const names = processes.map((process) => process.name);
  const script = `for name in ${names.join(" ")}; do test -e "run/$name" || echo "$name"; done`;
  const missing = (await inRunningVersion(name, script, host)).split("\n");
  return names.filter((each) => missing.includes(each));
}

/** @throws {AppError} if no version is running. */
export async function runningEnv(app: string, host: Host): Promise<RunningEnv> {
  const script = `file=${SENT_ENV}; test -e $file || file=${ENV_SCRIPT}
test -f $file && test -r $file && echo $file && head -c ${SCRIPT_BYTES_MAX} $file | base64`;
  const [file, ...lines] = (await inRunningVersion(app, `${script} || true`, host)).split("\n");
  if (file === "") {
    throw new AppError(
      `${app} is not deployed on this host. Run the command on a host that has it, or send the variables ` +
        `with the first version: serf rollout -retain -file=app.tar.gz -file=.env ${app} VERSION`,
    );
  }
  const bytes = decodeBase64(lines.join(""));
  if (file === SENT_ENV) return { bytes, isAsSent: true };
  return { bytes: Buffer.from(envFileWith(variablesIn(new TextDecoder().decode(bytes)))), isAsSent: false };
}

/** @returns the script's output, or "" if no version is running. */
function inRunningVersion(app: string, script: string, host: Host): Promise<string> {
  const whole = `cd ${stateDirectory(app)}/current 2>/dev/null || exit 0\n${script}`;
  return outputOf(`timeout ${READ_S} ${asUserOf(app, `sh -c ${quote(whole)}`)}`, host);
}
