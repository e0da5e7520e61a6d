/** The kinds of runs of the checker. All but `random` have a flag of their name in the script. */
import { FileRun } from "./file_run.ts";
import { ReleaseRun } from "./release_run.ts";
import { RandomRun } from "./run.ts";
import { loadOldExecutable } from "./world/old_executable.ts";

export type RunKind = "random" | "files" | "released-files" | "releases" | "upgrade";
export type NewRun = (seed: number) => Pick<RandomRun, "world" | "play">;

export async function loadRunKind(kind: RunKind): Promise<NewRun> {
  if (kind === "random") return (seed) => new RandomRun(seed);
  const oldExecutable = kind === "upgrade" || kind === "released-files"
    ? await loadOldExecutable()
    : undefined;
  if (kind.endsWith("files")) return (seed) => new FileRun(seed, oldExecutable);
  return (seed) => new ReleaseRun(seed, oldExecutable);
}
