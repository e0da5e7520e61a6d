/**
 * Writes a shell script that runs a bundle with `deno run`, in place of an executable. With it, `deno task start` and the
 * tests of the executable work even if the runtime for `deno compile` cannot be downloaded.
 */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { optionsOf, type Program } from "./compile.ts";

/**
 * Disables two features that only `deno run` has: checking for updates, and adding a directory with a `node` shim to
 * PATH. If PATH was unset, the shim would be the only program that handlers could find.
 */
const LIKE_AN_EXECUTABLE = "DENO_NO_UPDATE_CHECK=1 DENO_DISABLE_NODE_SHIM=1";

/** The script uses Bash, because a test hides /bin/sh from the agent. */
const SCRIPT_START = `#!/bin/bash\n${LIKE_AN_EXECUTABLE} exec`;

/**
 * Writes the wrapper script to `file`. The program goes into the `FILE.files` directory, along with a copy of the
 * running Deno, because other users may be unable to read the original. The script uses absolute paths, so it can be
 * copied, but the directory must stay in place.
 */
export async function writeDenoWrapper(program: Program, file: string): Promise<void> {
  const { entry, included } = program;
  const directory = `${file}.files`;
  await Deno.remove(directory, { recursive: true }).catch(() => {});
  await Deno.mkdir(directory);
  for (const path of [entry, ...included]) await Deno.copyFile(path, `${directory}/${basename(path)}`);
  await Deno.copyFile(Deno.execPath(), `${directory}/deno`);
  const command = [`${directory}/deno`, "run", ...optionsOf(program), `${directory}/${basename(entry)}`];
  const script = `${SCRIPT_START} ${command.map(quoted).join(" ")} "$@"\n`;
  await Deno.remove(file).catch(() => {});
  await Deno.writeTextFile(file, script, { mode: 0o755 });
}

/** False if the script's directory is gone, or if the script was moved and still refers to the old location. */
export async function isWrapperIntact(file: string): Promise<boolean> {
  const deno = `${file}.files/deno`;
  return existsSync(deno) && (await Deno.readTextFile(file)).includes(quoted(deno));
}

/**
 * Removes `file` if it is such a script, which `deno compile` would refuse to overwrite. Its directory stays, because a
 * running program may still need it.
 */
export async function removeDenoWrapper(file: string): Promise<void> {
  if (!existsSync(file)) return;
  using opened = await Deno.open(file);
  const start = new Uint8Array(SCRIPT_START.length);
  await opened.read(start);
  if (new TextDecoder().decode(start) === SCRIPT_START) await Deno.remove(file);
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
