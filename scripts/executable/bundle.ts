/**
 * Bundles the program into three scripts and the dashboard into a page.
 *
 * The executable starts with the file `serf.js`, which runs one of the scripts:
 * - `engine.js` for the commands `agent`, `handlers`, `sim`, `ui` and `validate`.
 * - `brief.js` for the commands that scripts call in loops. It is the smallest, and starts fastest.
 * - `commands.js` for all other commands.
 *
 * No script has the commands of another, because V8 keeps the whole text of a script in memory. A script has every
 * module that its own commands and the platform can load.
 *
 * Each script has a code cache (code_cache.ts). V8 accepts such a cache for scripts only, not for modules.
 */
import { basename } from "node:path";
import { build, type OnResolveArgs, stop } from "esbuild";
import { COMMANDS } from "../../lib/cli/command_table.ts";
import { writeDashboard } from "./dashboard.ts";
import { bundleParts } from "./parts.ts";
import { BuildError } from "./run.ts";

/** The name of the file with which the executable starts. This file runs one of the scripts. */
export const ENTRY = "serf.js";

/** The names of the bundle's scripts, without the ending `.js`. */
export const SCRIPTS = ["engine", "brief", "commands"] as const;

/**
 * The names of a script's two files in the executable: its text and its code cache. Both files are compressed to save
 * memory: at each start, the runtime reads the files of all scripts into memory, but only one script runs.
 */
export function packedFiles(script: typeof SCRIPTS[number]): { text: string; cache: string } {
  return { text: `${script}.js.deflated`, cache: `${script}.cache.deflated` };
}

/** The file from `deno bundle` that contains `main.ts` and the table of commands. */
const MAIN_PART = "main.js";

const ENGINE_COMMANDS = ["agent", "handlers", "sim", "ui", "validate"];
const BRIEF_COMMANDS = ["members", "event"];

/** The text of {@linkcode ENTRY}. It finds the command's name as lib/cli/dispatcher.ts does, and runs its script. */
const ENTRY_TEXT = `import { Script } from "node:vm";
import { inflateRawSync } from "node:zlib";
const command = Deno.args.find((arg) => arg !== "" && arg !== "help" && !arg.startsWith("-"));
const name = ${JSON.stringify(ENGINE_COMMANDS)}.includes(command) ? "engine"
  : ${JSON.stringify(BRIEF_COMMANDS)}.includes(command) ? "brief" : "commands";
const read = (kind) => {
  const packed = Deno.readFileSync(import.meta.dirname + "/" + name + kind + ".deflated");
  return inflateRawSync(packed, { chunkSize: 1 << 20 });
};
new Script(read(".js").toString(), { filename: name + ".js", cachedData: read(".cache") }).runInThisContext();
`;

/** The names of the commands that a script lacks. All have `version`, which `-v` runs in place of any command. */
function commandsOutside(script: typeof SCRIPTS[number]): string[] {
  const scriptFor = (name: string) =>
    ENGINE_COMMANDS.includes(name) ? "engine" : BRIEF_COMMANDS.includes(name) ? "brief" : "commands";
  return COMMANDS.map(({ name }) => name).filter((name) => name !== "version" && scriptFor(name) !== script);
}

/**
 * JavaScript code that defines `require` for the built-in modules of Node.js. In a script, `require` is not defined.
 */
const REQUIRE = "const require=(name)=>process.getBuiltinModule(name);";
const MODULE_REQUIRE =
  /import \{ createRequire as (\w+) \} from "node:module";\nvar __require = \1\(import\.meta\.url\);\n/;
const SCRIPT_REQUIRE = "var __require = require;\n";

/**
 * Matches the path of a module in Deno's package cache. The bundle keeps only the end of the path, from the package's
 * name on, because the beginning differs from machine to machine.
 */
const PACKAGE_PATH = /"[^"\n]*\/npm\/[^"\/\n]+\/([^"\n]+)"\(/g;

/**
 * Bundles `main.ts` into scripts, and writes them and the dashboard into `directory`.
 *
 * @param root the project's directory.
 * @param directory the directory for the scripts. Its old contents are removed first.
 * @throws {BuildError} when bundling fails, or when the bundler's output does not have the expected form.
 */
export async function bundle(root: string, directory: string): Promise<void> {
  await Deno.remove(directory, { recursive: true }).catch(() => {});
  const parts = `${directory}/parts`;
  // esbuild cannot find the npm packages. So `deno bundle` runs first, and esbuild makes the scripts from its output.
  await writeParts(parts, await bundleParts(root, parts, ["main"]));
  try {
    await writeDashboard(root, directory);
    for (const script of SCRIPTS) {
      await Deno.writeTextFile(`${directory}/${script}.js`, await scriptOf(parts, commandsOutside(script)));
    }
  } finally {
    await stop();
  }
  await Deno.remove(parts, { recursive: true });
  await Deno.writeTextFile(`${directory}/${ENTRY}`, ENTRY_TEXT);
}

async function writeParts(directory: string, texts: ReadonlyMap<string, string>): Promise<void> {
  let required = 0;
  for (const [name, text] of texts) {
    if (MODULE_REQUIRE.test(text)) required++;
    const finished = text.replace(MODULE_REQUIRE, SCRIPT_REQUIRE).replaceAll(PACKAGE_PATH, '"$1"(');
    await Deno.writeTextFile(`${directory}/${name}`, finished);
  }
  if (required !== 1) {
    throw new BuildError(`the bundler's require() stands in ${required} files instead of one`);
  }
}

/**
 * Bundles the program into one script. The code of a command is evaluated only when the command is called. The script
 * is minified, because V8 keeps its text in memory. Stack traces still have the names of methods.
 *
 * @param directory the directory with the files from `deno bundle`.
 * @param omitted the names of the commands that the table of commands cannot load in this script.
 * @throws {BuildError} when the script can reach any other module that it lacks.
 */
export async function scriptOf(directory: string, omitted: readonly string[]): Promise<string> {
  const result = await build({
    format: "iife",
    target: "esnext",
    minify: true,
    legalComments: "none",
    banner: { js: REQUIRE },
    entryPoints: [`${directory}/${MAIN_PART}`],
    bundle: true,
    write: false,
    external: ["node:*"],
    plugins: [{
      name: "omit",
      setup: ({ onResolve }) =>
        onResolve({ filter: /^\.\// }, (load) => {
          const command = omitted.find((name) => isRowOfTable(load, name));
          return command === undefined ? undefined : { path: command, external: true };
        }),
    }],
  });
  const { text } = result.outputFiles[0]!;
  checkImports(text, omitted);
  return text;
}

/** The importer decides, because other modules can have the same file name as a command. */
function isRowOfTable({ importer, kind, path }: OnResolveArgs, command: string): boolean {
  return basename(importer) === MAIN_PART && kind === "dynamic-import" &&
    path.startsWith(`./${command.replaceAll("-", "_")}-`);
}

/** A script cannot import at run time. So only one `import()` may remain for each omitted command: that of its row. */
function checkImports(text: string, omitted: readonly string[]): void {
  const expected = new Set(omitted.map((command) => `import("${command}")`));
  for (const [call] of text.matchAll(/\bimport\([^)]*\)/g)) {
    if (!expected.delete(call)) throw new BuildError(`a script can reach a module that it lacks: ${call}`);
  }
  const [missing] = expected;
  if (missing !== undefined) throw new BuildError(`the table of commands in ${MAIN_PART} has no ${missing}`);
}
