/** Bundles programs into modules. Each lazily loaded part of a program becomes a separate module. */
import { basename } from "node:path";
import { numberChunks } from "./chunk_names.ts";
import { commitOf } from "./commit.ts";
import { BuildError, run } from "./run.ts";

/** A text in lib/version.ts. The build replaces it with the short hash of the commit. */
const PLACEHOLDER = "@@SERF_COMMIT@@";

export function unsupportedDeno(problem: string): BuildError {
  return new BuildError(`${problem}. Rerun the command with 'npx -y deno@2.9.9' instead of 'deno'`);
}

/** @throws {BuildError} if this version predates the current `deno bundle` command. */
export function checkDenoVersion(version: string): void {
  if (version.localeCompare("2.4", "en", { numeric: true }) >= 0) return;
  throw unsupportedDeno(`the build needs Deno 2.4 or newer, but this is Deno ${version}`);
}

/**
 * Bundles programs, inserts the hash of the commit, and removes the comments.
 *
 * @param root the project's directory.
 * @param directory a directory for temporary files. It must not contain other scripts.
 * @param entries the entry points relative to `root`, without the `.ts` extension. Shared code is bundled only once.
 * @param options extra options for `deno bundle`.
 * @returns each module's source, keyed by file name. Entry points keep their base names. The output is reproducible.
 * @throws {BuildError} when bundling fails.
 */
export async function bundleParts(
  root: string,
  directory: string,
  entries: readonly string[],
  ...options: string[]
): Promise<Map<string, string>> {
  checkDenoVersion(Deno.version.deno);
  const args = ["--quiet", "--frozen", "--code-splitting", ...options, "--outdir", directory];
  const sources = entries.map((entry) => `${root}/${entry}.ts`);
  const outcome = await run(root, Deno.execPath(), ["bundle", ...args, ...sources]);
  if (!outcome.ok) throw new BuildError(`bundling failed:\n${outcome.text}`);
  const commit = await commitOf(root);
  const texts = new Map<string, string>();
  let stamped = 0;
  for await (const { name } of Deno.readDir(directory)) {
    const text = await Deno.readTextFile(`${directory}/${name}`);
    await Deno.remove(`${directory}/${name}`);
    if (text.includes(PLACEHOLDER)) stamped++;
    texts.set(name, text.replaceAll(PLACEHOLDER, commit));
  }
  if (stamped !== 1) {
    throw new BuildError(`expected ${PLACEHOLDER} in one bundled file, but found it in ${stamped}`);
  }
  // `deno bundle` chooses file names that depend on the directory.
  return numberChunks(texts, ...entries.map((entry) => `${basename(entry)}.js`));
}
