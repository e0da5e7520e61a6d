/** Says which tests belong to the quick tier of CI. CONTRIBUTING.md has the rule. */
import { posix } from "node:path";
import { ROOT } from "../support/root.ts";

/** The files that only the full tier runs. */
const FULL_TIER = /^tests\/(?:faults|hostile|published)\/|_long_test\.ts$/;

function* filesIn(folder: string): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(`${ROOT}/${folder}`)) {
    if (isDirectory) yield* filesIn(`${folder}/${name}`);
    else yield `${folder}/${name}`;
  }
}

/** @returns the sources of the quick tier's tests and their imports from `tests` (except the lab), keyed by path. */
export function quickSources(): Map<string, string> {
  const sources = new Map<string, string>();
  const add = (file: string) => {
    if (sources.has(file) || !/^tests\/(?!lab\/).*\.ts$/.test(file)) return;
    const source = Deno.readTextFileSync(`${ROOT}/${file}`);
    sources.set(file, source);
    for (const [, path] of source.matchAll(/^(?:import (?!type )|export \{)[^;"]*"(\.[^"]+)";$/gm)) {
      add(posix.join(posix.dirname(file), path!));
    }
  };
  for (const file of filesIn("tests")) if (file.endsWith("_test.ts") && !FULL_TIER.test(file)) add(file);
  return sources;
}
