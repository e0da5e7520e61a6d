/** Runs the programs that a build needs. */

/** An error that ends the build. The build prints its message without a stack trace. */
export class BuildError extends Error {
  override readonly name: string = "BuildError";
}

export interface Outcome {
  readonly ok: boolean;
  readonly code: number;
  readonly text: string;
}

/**
 * The variables that a program needs even in an empty environment. On Windows, no socket opens without `SystemRoot`
 * (Winsock's error 10106).
 */
function systemVariables(): Record<string, string> {
  const root = Deno.env.get("SystemRoot");
  return root === undefined ? {} : { SystemRoot: root };
}

/**
 * Runs a command in `cwd` until it ends. In the result, `text` is standard output, followed by standard error.
 * @param clearEnv true if the command inherits only the variables that the system needs.
 */
export async function run(
  cwd: string,
  command: string,
  args: readonly string[],
  env: Record<string, string> = {},
  clearEnv = false,
): Promise<Outcome> {
  const result = await new Deno.Command(command, {
    args: [...args],
    cwd,
    env: { NO_COLOR: "1", ...systemVariables(), ...env },
    clearEnv,
    stdin: "null",
  }).output();
  const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  return { ok: result.success, code: result.code, text: decode(result.stdout) + decode(result.stderr) };
}

/** Like {@linkcode run}, but returns only the output. @throws {BuildError} if the command fails. */
export async function output(
  cwd: string,
  command: string,
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<string> {
  const { ok, text } = await run(cwd, command, args, env);
  if (!ok) throw new BuildError(`${command} failed: ${text.trim()}`);
  return text;
}
