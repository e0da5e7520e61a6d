/**
 * Builds any missing released versions from the git history. The tests in tests/released compare them with the current
 * version.
 */
import { existsSync } from "node:fs";
import { ROOT } from "../support/root.ts";

/** The commits of the releases, by version. Add each release. */
export const RELEASES = {
  "1.0.0": "4c16cf3f",
  "1.1.0": "783bbd45",
  "1.2.0": "e85d6fe8",
  "1.3.0": "b7d53ae0",
  "1.4.0": "68f3c1d9",
  "1.5.0": "0a01fadc",
  "1.6.0": "f3bf69f2",
  "1.7.0": "01bb437f",
  "1.8.0": "93ea09cb",
  "1.9.0": "37af2e43",
  "1.9.1": "b9bbac3a",
  "1.10.0": "e3a917ae",
  "1.11.0": "21a75bd9",
  "1.11.1": "f4612e3c",
  "1.11.2": "6014bca4",
  "1.11.3": "d05856ca",
  "1.11.4": "8af743b3",
  "1.11.5": "8b59ba75",
} as const;

/** The commit of the latest release. */
export const RELEASED_COMMIT: string = Object.values(RELEASES).at(-1)!;

/** The directory of the built releases. A release never changes, so several clones can share `$SERF_RELEASED`. */
const DIRECTORY = Deno.env.get("SERF_RELEASED") ?? `${ROOT}/build`;

/** @returns the directory with the sources of a release. */
export function releasedSources(commit: string = RELEASED_COMMIT): string {
  return `${DIRECTORY}/released-${commit}`;
}

/** @returns the path of a release's executable. */
export function releasedSerf(commit: string = RELEASED_COMMIT): string {
  return `${releasedSources(commit)}/dist/serf`;
}

async function run(command: string, args: readonly string[], cwd: string): Promise<void> {
  const { success } = await new Deno.Command(command, { args: [...args], cwd, stdin: "null" }).spawn().status;
  if (!success) throw new Error(`${command} ${args.join(" ")} failed in ${cwd}`);
}

/** Builds in a temporary directory and renames it last, so that an interrupted build leaves no incomplete release. */
async function build(commit: string): Promise<void> {
  for (const path of [DIRECTORY, `${ROOT}/.cache`]) await Deno.mkdir(path, { recursive: true });
  const source = await Deno.makeTempDir({ dir: DIRECTORY });
  try {
    await run("git", ["archive", `--output=${source}/source.tar`, commit], ROOT);
    await run("tar", ["-xf", "source.tar"], source);
    // All builds share one download of the runtime.
    await Deno.symlink(`${ROOT}/.cache`, `${source}/.cache`);
    // On a busy machine, the builds of 1.0.0 and 1.1.0 sometimes fail their own test of reproducibility.
    const compile = () => run(Deno.execPath(), ["task", "build"], source);
    await compile().catch(compile).catch(compile);
    await Deno.remove(`${source}/.cache`);
    await Deno.chmod(source, 0o755);
    await Deno.rename(source, releasedSources(commit));
  } catch (error) {
    await Deno.remove(source, { recursive: true });
    throw error;
  }
}

if (import.meta.main) {
  for (const commit of Object.values(RELEASES)) if (!existsSync(releasedSources(commit))) await build(commit);
}
