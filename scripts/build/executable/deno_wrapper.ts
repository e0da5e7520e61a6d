/**
 * Writes a shell script that runs a bundle with `deno run`, in place of an executable. So the tests of the executable
 * can run on a version of Deno whose runtime for `deno compile` cannot be downloaded.
 */
import { basename } from "node:path";
import { optionsOf, type Program } from "./compile.ts";

/**
 * Turns off what only `deno run` does: it looks for new versions, and it adds a directory with its own `node` to PATH.
 * If PATH was not set, handlers would then find no other program.
 */
const LIKE_AN_EXECUTABLE = "DENO_NO_UPDATE_CHECK=1 DENO_DISABLE_NODE_SHIM=1";

/**
 * Writes the script `file`. The directory `FILE.files` gets the program and a copy of the Deno that runs the build,
 * because other users may be unable to read the original. The script has absolute paths: it can be copied, and the
 * directory must stay.
 */
export async function writeDenoWrapper(program: Program, file: string): Promise<void> {
  const { entry, included } = program;
  const directory = `${file}.files`;
  await Deno.remove(directory, { recursive: true }).catch(() => {});
  await Deno.mkdir(directory);
  for (const path of [entry, ...included]) await Deno.copyFile(path, `${directory}/${basename(path)}`);
  await Deno.copyFile(Deno.execPath(), `${directory}/deno`);
  const command = [`${directory}/deno`, "run", ...optionsOf(program), `${directory}/${basename(entry)}`];
  // A test hides /bin/sh from the agent.
  const script = `#!/bin/bash\n${LIKE_AN_EXECUTABLE} exec ${command.map(quoted).join(" ")} "$@"\n`;
  await Deno.remove(file).catch(() => {});
  await Deno.writeTextFile(file, script, { mode: 0o755 });
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
