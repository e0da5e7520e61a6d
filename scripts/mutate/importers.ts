/** Finds the test files that can reach a source file. */
import { existsSync } from "node:fs";
import { importsOf } from "../check/layers.ts";

/**
 * Reads the imports of the test files, and of everything that they import.
 * @returns a function that lists the test files that import one of `sources`. Direct imports come first, then imports
 *   through one other file, and so on.
 */
export function importerSearch(
  root: string,
  testFiles: readonly string[],
): (sources: Iterable<string>) => string[] {
  const importers = new Map<string, string[]>();
  const visited = new Set(testFiles);
  for (const file of visited) {
    if (!/\.tsx?$/.test(file) || !existsSync(`${root}/${file}`)) continue;
    for (const target of importsOf(file, Deno.readTextFileSync(`${root}/${file}`))) {
      visited.add(target);
      importers.set(target, [...importers.get(target) ?? [], file]);
    }
  }
  return (sources) => {
    const reaching = new Set(sources);
    for (const file of reaching) importers.get(file)?.forEach((importer) => reaching.add(importer));
    return [...reaching].filter((file) => testFiles.includes(file));
  };
}
