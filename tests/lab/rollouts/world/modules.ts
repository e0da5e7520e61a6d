/** Loads the modules that the program loads on demand. The first `import()` takes real time, and time is virtual here. */

export const LIB = new URL("../../../../lib/", import.meta.url);
/** These run in no simulated process. */
const UNUSED = /\/lib\/(?:platform|library|testing|sim|http|ui)\/|\/commands\/(?:sim|ui|init)\.ts$/;

export function* sourcesIn(folder: URL): Generator<URL> {
  for (const { name, isDirectory } of Deno.readDirSync(folder)) {
    if (isDirectory) yield* sourcesIn(new URL(`${name}/`, folder));
    else if (name.endsWith(".ts")) yield new URL(name, folder);
  }
}

export async function loadModules(lib: URL = LIB): Promise<void> {
  const isUsed = ({ href }: URL) => !UNUSED.test(href);
  for (const source of [...sourcesIn(lib)].filter(isUsed)) {
    for (const [, path] of Deno.readTextFileSync(source).matchAll(/\bimport\(\s*"((?:\.|npm:)[^"]+)"/g)) {
      const module = new URL(path!, source);
      if (isUsed(module)) await import(module.href);
    }
  }
}
