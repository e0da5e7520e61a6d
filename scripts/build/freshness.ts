/** Checks whether a built file is newer than all its sources. */

const SOURCES = [
  "main.ts",
  "mod.ts",
  "testing.ts",
  "lib",
  "scripts/build/build.ts",
  "scripts/build/build_arguments.ts",
  "scripts/build/declarations.ts",
  "scripts/build/executable",
  "scripts/build/npm",
  "scripts/build/npm_package.ts",
  "scripts/support/root.ts",
  "deno.json",
  "deno.lock",
];

/** @returns the newest modification time of the sources, in milliseconds since the epoch. */
export async function newestSource(root: string): Promise<number> {
  const times = await Promise.all(SOURCES.map((path) => newestBelow(`${root}/${path}`)));
  return Math.max(...times);
}

export async function isFresh(file: string, sourceMs: number): Promise<boolean> {
  const stat = await Deno.stat(file).catch(() => undefined);
  return stat !== undefined && (stat.mtime?.getTime() ?? 0) > sourceMs;
}

async function newestBelow(path: string): Promise<number> {
  const stat = await Deno.stat(path);
  let newest = stat.mtime?.getTime() ?? 0;
  if (!stat.isDirectory) return newest;
  for await (const entry of Deno.readDir(path)) {
    newest = Math.max(newest, await newestBelow(`${path}/${entry.name}`));
  }
  return newest;
}
