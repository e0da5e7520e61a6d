/**
 * Matches the name of a file from the bundler, for example `chunk-5VJSHMFO.js`. The hash in the name depends on the
 * paths of the sources.
 */
const CHUNK = /\b([a-z0-9_]+)-[A-Z0-9]{8}\.js\b/g;

/**
 * Renames a bundle's files, replacing the hash in each name with a number. Files are numbered in import order, so the
 * same sources produce the same names on every machine. Numbers are padded to the length of a hash, to keep source maps
 * valid.
 *
 * @param texts the texts of the bundle's files, by name.
 * @param entries the files that import all others, directly or indirectly. They keep their names.
 * @returns the texts with the new names, by new name.
 */
export function numberChunks(texts: ReadonlyMap<string, string>, ...entries: string[]): Map<string, string> {
  const names = new Map(entries.map((entry) => [entry, entry]));
  for (const name of names.keys()) { // also visits the names that the loop adds
    for (const [part, stem] of texts.get(name)!.matchAll(CHUNK)) {
      if (!texts.has(part) || names.has(part)) continue;
      names.set(part, `${stem}-${String(names.size).padStart(8, "0")}.js`);
    }
  }
  return new Map(Array.from(names, ([name, numbered]) => {
    return [numbered, texts.get(name)!.replace(CHUNK, (part) => names.get(part) ?? part)];
  }));
}
