/**
 * Writes a shell script that runs a bundle with `deno run`, in place of an executable. So the tests of the executable
 * can run on a version of Deno whose runtime for `deno compile` cannot be downloaded.
 */
import { basename } from "node:path";
import { optionsOf, type Program } from "./compile.ts";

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
  // An executable does not look for new versions of Deno either. A test hides /bin/sh from the agent.
  const script = `#!/bin/bash\nDENO_NO_UPDATE_CHECK=1 exec ${command.map(quoted).join(" ")} "$@"\n`;
  await Deno.remove(file).catch(() => {});
  await Deno.writeTextFile(file, script, { mode: 0o755 });
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
