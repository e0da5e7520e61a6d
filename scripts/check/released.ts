/** Builds the last release from the git history, unless it is built already. The tests in tests/released need it. */
import { existsSync } from "node:fs";
import { RELEASED_COMMIT } from "../support/released_commit.ts";
import { ROOT } from "../support/root.ts";

/** The directory of the built release. A release never changes, so several clones can share `$SERF_RELEASED`. */
const DIRECTORY = Deno.env.get("SERF_RELEASED") ?? `${ROOT}/build`;

/** @returns the directory with the sources of the release. */
export function releasedSources(): string {
  return `${DIRECTORY}/released-${RELEASED_COMMIT}`;
}

/** @returns the path of the release's executable. */
export function releasedSerf(): string {
  return `${releasedSources()}/dist/serf`;
}

async function run(command: string, args: readonly string[], cwd: string): Promise<void> {
  const { success } = await new Deno.Command(command, { args: [...args], cwd, stdin: "null" }).spawn().status;
  if (!success) throw new Error(`${command} ${args.join(" ")} failed in ${cwd}`);
}

/** Builds in a temporary directory and renames it last, so that an interrupted build leaves no incomplete release. */
async function build(): Promise<void> {
  for (const path of [DIRECTORY, `${ROOT}/.cache`]) await Deno.mkdir(path, { recursive: true });
  const source = await Deno.makeTempDir({ dir: DIRECTORY });
  try {
    await run("git", ["archive", `--output=${source}/source.tar`, RELEASED_COMMIT], ROOT);
    await run("tar", ["-xf", "source.tar"], source);
    // All builds share one download of the runtime.
    await Deno.symlink(`${ROOT}/.cache`, `${source}/.cache`);
    await run(Deno.execPath(), ["task", "build"], source);
    await Deno.remove(`${source}/.cache`);
    await Deno.chmod(source, 0o755);
    await Deno.rename(source, releasedSources());
  } catch (error) {
    await Deno.remove(source, { recursive: true });
    throw error;
  }
}

if (import.meta.main && !existsSync(releasedSources())) await build();
