/** Loads the code of the last release from the history of the repository, so that simulated hosts can run it. */
import { existsSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { RELEASED_COMMIT } from "../../../../scripts/support/released_commit.ts";
import { LIB, loadModules, sourcesIn } from "./modules.ts";
import type { Executable } from "./program.ts";

const ROOT = fileURLToPath(new URL("../", LIB));
/** The simulator makes objects of these modules, and the agent tests their classes. So both must use the same ones. */
const SHARED = ["base/address.ts", "base/errors.ts", "base/timer_heap.ts"];

export async function loadOldExecutable(): Promise<Executable> {
  const copy = new URL(`../build/simulated-release-${RELEASED_COMMIT}/`, LIB);
  if (!existsSync(copy)) await copySource(RELEASED_COMMIT, copy);
  await loadModules(new URL("lib/", copy));
  const { runCli } = await import(new URL("lib/cli/all_commands.ts", copy).href);
  return runCli;
}

/** The directory gets its name last, so that an interrupted run leaves no incomplete copy. */
async function copySource(commit: string, copy: URL): Promise<void> {
  await Deno.mkdir(`${ROOT}build`, { recursive: true });
  const directory = await Deno.makeTempDir({ dir: `${ROOT}build` });
  await run("git", ["archive", `--output=${directory}/source.tar`, commit, "lib"], ROOT);
  await run("tar", ["-xf", "source.tar"], directory);
  for (const path of SHARED) {
    await Deno.writeTextFile(`${directory}/lib/${path}`, `export * from "../../../../lib/${path}";\n`);
  }
  await useCurrentLibraries(pathToFileURL(`${directory}/lib/`));
  // Another process can have made the copy meanwhile.
  await Deno.rename(directory, copy).catch(() => Deno.remove(directory, { recursive: true }));
}

/** The frozen lock file refuses other versions of a library, so this leaves the choice of version to deno.json. */
async function useCurrentLibraries(lib: URL): Promise<void> {
  for (const file of sourcesIn(lib)) {
    const source = await Deno.readTextFile(file);
    await Deno.writeTextFile(file, source.replaceAll(/"npm:(@?[^@"]+)@[\d.]+/g, '"$1'));
  }
}

async function run(command: string, args: string[], cwd: string): Promise<void> {
  const { success } = await new Deno.Command(command, { args, cwd, stderr: "inherit" }).output();
  if (!success) throw new Error(`${command} ${args.join(" ")} failed in ${cwd}`);
}
