/**
 * Writes a shell script that runs a bundle with `deno run`, in place of an executable. So the tests of the executable
 * can run on a version of Deno whose runtime for `deno compile` cannot be downloaded.
 */
import { basename } from "node:path";
import { type Program, RUNTIME_OPTIONS } from "./compile.ts";

/**
 * Writes the script `file`. The directory `FILE.files` gets the program and a copy of the Deno that runs the build,
 * because other users may be unable to read the original. The script has absolute paths: it can be copied, and the
 * directory must stay.
 */
export async function writeDenoWrapper({ entry, included }: Program, file: string): Promise<void> {
  const directory = `${file}.files`;
  await Deno.remove(directory, { recursive: true }).catch(() => {});
  await Deno.mkdir(directory);
  for (const path of [entry, ...included]) await Deno.copyFile(path, `${directory}/${basename(path)}`);
  await Deno.copyFile(Deno.execPath(), `${directory}/deno`);
  const command = [`${directory}/deno`, "run", ...RUNTIME_OPTIONS, `${directory}/${basename(entry)}`];
  // An executable does not look for new versions of Deno either.
  const script = `#!/bin/sh\nDENO_NO_UPDATE_CHECK=1 exec ${command.map(quoted).join(" ")} "$@"\n`;
  await Deno.remove(file).catch(() => {});
  await Deno.writeTextFile(file, script, { mode: 0o755 });
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
