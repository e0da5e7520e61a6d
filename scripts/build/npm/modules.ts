/**
 * Writes the code of the npm package. The library is one CommonJS file, because Jest and older versions of Node.js
 * cannot `require` an ES module. The library's ES modules just re-export that file for applications and the `serf`
 * command. The package therefore ships the code only once, and an application gets a single copy of each class, however
 * it loads the package.
 */
import { build, type Plugin, transform } from "esbuild";
import { LIBRARY } from "../declarations.ts";
import { bundleParts } from "../executable/parts.ts";
import { BuildError } from "../executable/run.ts";
import { lineMap, sourceTexts } from "./source_maps.ts";

/**
 * Limits line length, because Node.js prints the whole source line for an uncaught error. Lines would otherwise reach
 * 60 KB.
 */
const SHORT_LINES = { minifyWhitespace: true, lineLimit: 400, charset: "utf8" } as const;
const CODE = "library.cjs";
/**
 * Runtimes scan a CommonJS file for exports when an ES module imports it. This small shim spares the library that scan.
 */
const LOADER = "load.cjs";

/** If esbuild bundles a program as an ES module, `require` throws. */
const BUILT_IN_MODULES: Plugin = {
  name: "built-in",
  setup({ onResolve, onLoad }) {
    const filter = /^node:/;
    const namespace = "built-in";
    onResolve({ filter }, ({ path }) => ({ path, namespace }));
    onLoad({ filter, namespace }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

/** Afterwards, the caller must end esbuild with `stop()`. */
export async function writeModules(root: string, directory: string): Promise<void> {
  const write = (name: string, text: string) => Deno.writeTextFile(`${directory}/${name}`, text);
  // Keep class names, because users see them when they log an object.
  const options = ["--minify", "--keep-names", "--sourcemap=inline"];
  const parts = await bundleParts(root, directory, ["main", ...LIBRARY], ...options);
  for (const [name, text] of parts) await write(name, text);
  const library = await libraryParts(directory, [...parts.keys()]);
  checkVariables(parts, library);
  const { code, map } = await joinParts(directory, [...library.keys()]);
  await write(CODE, code);
  await write(`${CODE}.map`, lineMap(map));
  await write(LOADER, `module.exports = (part) => require("./${CODE}")[part]();\n`);
  for (const entry of LIBRARY) {
    await write(`${entry}.cjs`, `module.exports = require("./${LOADER}")("${entry}.js");\n`);
  }
  for (const [name, text] of parts) {
    const exports = library.get(name);
    await write(name, exports ? passOn(name, exports) : (await transform(text, SHORT_LINES)).code);
  }
}

/** @returns the names of the exports of each part that the library can load. */
async function libraryParts(directory: string, names: readonly string[]): Promise<Map<string, string[]>> {
  const { metafile: { outputs } } = await build({
    entryPoints: [...names],
    absWorkingDir: directory,
    outdir: ".",
    allowOverwrite: true,
    format: "esm",
    bundle: true,
    external: ["./*", "node:*"],
    metafile: true,
    write: false,
  });
  const found = new Set(LIBRARY.map((entry) => `${entry}.js`));
  for (const name of found) { // also visits the names that the loop adds
    for (const { path } of outputs[name]!.imports) if (path.startsWith("./")) found.add(path.slice(2));
  }
  return new Map(Array.from(found, (name) => [name, outputs[name]!.exports]));
}

/**
 * Builds a CommonJS module with one function per part. Each function loads its part on first use and returns the
 * exports.
 */
async function joinParts(
  directory: string,
  names: readonly string[],
): Promise<{ code: string; map: string }> {
  const functions = names.map((name) => `"${name}": () => require("./${name}")`);
  const { outputFiles: [map, code] } = await build({
    stdin: { contents: `"use strict"; module.exports = { ${functions} };`, resolveDir: directory },
    absWorkingDir: directory,
    outfile: CODE,
    bundle: true,
    platform: "node",
    // Keep the whitespace, so that lines of code are short without `lineLimit`. That option splits strings across lines,
    // and Rollup's CommonJS plugin corrupts them when it indents the module.
    minifyIdentifiers: true,
    minifySyntax: true,
    plugins: [BUILT_IN_MODULES],
    sourcemap: "linked",
    write: false,
  });
  return { code: code!.text, map: map!.text };
}

/** An ES module with copies of a part's exports. */
function passOn(name: string, exports: readonly string[]): string {
  return `import load from "./${LOADER}";\nexport const { ${exports.join(", ")} } = load("${name}");\n`;
}

/**
 * @throws {BuildError} if the CLI imports an `export let` from the library, since its copy would miss later
 *   assignments.
 */
function checkVariables(parts: ReadonlyMap<string, string>, library: ReadonlyMap<string, unknown>): void {
  const sources = (isLibrary: boolean) =>
    [...parts].filter(([name]) => library.has(name) === isLibrary).flatMap(([, text]) => sourceTexts(text));
  const command = sources(false).join("\n");
  for (const [, name] of sources(true).join("\n").matchAll(/^export let (\w+)/gm)) {
    if (!new RegExp(`^import \\{[^}]*\\b${name}\\b`, "m").test(command)) continue;
    throw new BuildError(`the command imports the library's variable ${name}: export a function instead`);
  }
}
