/**
 * Bundles the program into four scripts, and the dashboard into a page.
 *
 * Each script contains only its entry point in `entries` and that file's imports. The other scripts' commands are left
 * out, because V8 spends time on every byte of a script and keeps the whole source in memory. They are scripts, not
 * modules, because V8 accepts a code cache (code_cache.ts) only for scripts.
 */
import { build, type Plugin, stop } from "esbuild";
import { BRIEF_COMMANDS } from "../../../lib/cli/sets/brief.ts";
import { CLIENT_COMMANDS } from "../../../lib/cli/sets/client.ts";
import { ENGINE_COMMANDS } from "../../../lib/cli/sets/engine.ts";
import { writeDashboard } from "./dashboard.ts";
import { ENGINE_START, ENTRY, type ScriptName } from "./file_names.ts";
import { bundleParts, unsupportedDeno } from "./parts.ts";
import { BuildError } from "./run.ts";

const ENTRIES = "scripts/build/executable/entries";

const SETS: Readonly<Record<ScriptName, object>> = {
  brief: BRIEF_COMMANDS,
  client: CLIENT_COMMANDS,
  engine: ENGINE_COMMANDS,
  // This script has only a part of `serf app`. See entries/start.ts.
  logs_step: {},
};

/**
 * The only module that `brief.js` loads on demand. Code that it shares with other scripts can also load the schemas of
 * JSON replies and the code for a rollout's files. Its commands need neither, and bundling them would slow down
 * startup.
 */
const BRIEF_ON_DEMAND = /\/spare_threads-\d+\.js$/;

/**
 * JavaScript code that defines `require` for the built-in modules of Node.js. In a script, `require` is not defined.
 * It prefers the modules that entries/start_engine.ts has imported, and also replaces `process.getBuiltinModule`.
 */
const REQUIRE = "const require=(name)=>globalThis.importedModules?.[name]??process.getBuiltinModule(name);";
/** How `deno bundle` defines `require`. Deno 2.9 renames the import, but Deno 2.4 does not. */
export const MODULE_REQUIRE =
  /import \{ (?:createRequire as )?(\w+) \} from "node:module";\nvar __require = \1\(import\.meta\.url\);\n/;
const SCRIPT_REQUIRE = "var __require = require;\n";

/**
 * Matches the path of a module in Deno's package cache. The bundle keeps only the end of the path, from the package's
 * name on, because the beginning differs from machine to machine.
 */
const PACKAGE_PATH = /"[^"\n]*\/npm\/[^"\/\n]+\/([^"\n]+)"\(/g;

/**
 * Writes the scripts, the modules that start them, and the dashboard into `directory`.
 *
 * @param root the project's directory.
 * @param directory the directory for the scripts. It must be empty, or not exist yet.
 * @throws {BuildError} when bundling fails, or when the bundler's output does not have the expected form.
 */
export async function bundle(root: string, directory: string): Promise<void> {
  const parts = `${directory}/parts`;
  // esbuild cannot find the npm packages. So `deno bundle` runs first, and esbuild makes the scripts from its output.
  await writeParts(
    parts,
    await bundleParts(root, parts, Object.keys(SETS).map((script) => `${ENTRIES}/${script}`)),
  );
  try {
    await writeDashboard(root, directory);
    for (const script of Object.keys(SETS)) {
      const text = await scriptOf(parts, `${script}.js`, script === "brief" ? BRIEF_ON_DEMAND : undefined);
      await Deno.writeTextFile(`${directory}/${script}.js`, text);
    }
    await Deno.writeTextFile(`${directory}/${ENTRY}`, await moduleOf(root, "start.ts"));
    await Deno.writeTextFile(`${directory}/${ENGINE_START}`, await moduleOf(root, "start_engine.ts"));
  } finally {
    await stop();
  }
  await Deno.remove(parts, { recursive: true });
}

async function writeParts(directory: string, texts: ReadonlyMap<string, string>): Promise<void> {
  let required = 0;
  for (const [name, text] of texts) {
    if (MODULE_REQUIRE.test(text)) required++;
    const finished = text.replace(MODULE_REQUIRE, SCRIPT_REQUIRE).replaceAll(PACKAGE_PATH, '"$1"(');
    await Deno.writeTextFile(`${directory}/${name}`, finished);
  }
  if (required !== 1) {
    throw unsupportedDeno(
      `expected one definition of require() in the output of Deno ${Deno.version.deno}, but found ${required}`,
    );
  }
}

/**
 * Bundles a module and everything it can load into one script. A command's code is evaluated only when that command
 * runs. The script is minified, but stack traces still show method names.
 *
 * @param directory the directory with the files from `deno bundle`.
 * @param onDemand if given, `import()` loads only the files that match it, and fails for all others.
 * @throws {BuildError} when an `import()` remains: a script cannot import at run time.
 */
export async function scriptOf(directory: string, name: string, onDemand?: RegExp): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [`${directory}/${name}`],
    format: "iife",
    minify: true,
    legalComments: "none",
    banner: { js: REQUIRE },
    define: { "process.getBuiltinModule": "require" },
    footer: { js: `//# sourceURL=${name}` },
    bundle: true,
    write: false,
    external: ["node:*"],
    plugins: onDemand === undefined ? [] : [loadingOnly(onDemand)],
  });
  const { text } = outputFiles[0]!;
  const call = text.match(/\bimport\([^)]*\)/)?.[0];
  if (call !== undefined) throw new BuildError(`${name} imports a module that is not bundled: ${call}`);
  return text;
}

/** Replaces each part that is loaded on demand with one that throws an error, unless its file matches `kept`. */
function loadingOnly(kept: RegExp): Plugin {
  const namespace = "omitted";
  const contents =
    `throw new Error("this command needs a module that is missing from its bundle"); export {};`;
  return {
    name: namespace,
    setup(bundler): void {
      bundler.onResolve({ filter: /^\.\// }, ({ kind, path }) => {
        const isOmitted = kind === "dynamic-import" && !kept.test(path);
        return isOmitted ? { namespace, path: "part" } : undefined;
      });
      bundler.onLoad({ filter: /^/, namespace }, () => ({ contents }));
    },
  };
}

/** Bundles a file in `entries` that runs a script. */
async function moduleOf(root: string, file: string): Promise<string> {
  const scripts = Object.entries(SETS).flatMap(([script, set]) =>
    Object.keys(set).map((name) => [name, script])
  );
  const { outputFiles } = await build({
    entryPoints: [`${root}/${ENTRIES}/${file}`],
    define: { SCRIPT_OF_COMMAND: JSON.stringify(scripts) },
    format: "esm",
    minify: true,
    bundle: true,
    write: false,
    external: ["node:*"],
  });
  return outputFiles[0]!.text;
}
