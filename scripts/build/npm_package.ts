/**
 * Creates the files of the npm package in `dist/npm`. npm runs this script (`prepare` in package.json) before it packs
 * the package, and when a user installs the package from a git repository.
 */
import { stop } from "esbuild";
import { RUNTIME_OPTIONS } from "./executable/compile.ts";
import { writeDashboard } from "./executable/dashboard.ts";
import { isFresh, newestSource } from "./freshness.ts";
import { writeModules } from "./npm/modules.ts";
import { writeTypes } from "./npm/types.ts";
import { ROOT } from "../support/root.ts";

const OUTPUT = `${ROOT}/dist/npm`;

/**
 * Works around a bug in `npm install --global GIT-URL`. Before running this script, npm replaces the new package's
 * folder with a link to the temporary clone (https://github.com/npm/cli/issues/3692). npm then unpacks the package in
 * that folder.
 */
async function restoreGlobalFolder(): Promise<void> {
  const prefix = Deno.env.get("npm_config_global") && Deno.env.get("npm_config_global_prefix");
  if (!prefix) return;
  const { name } = JSON.parse(await Deno.readTextFile(`${ROOT}/package.json`)) as { name: string };
  const folder = `${prefix}${Deno.build.os === "windows" ? "" : "/lib"}/node_modules/${name}`;
  const target = await Deno.realPath(folder).catch(() => undefined);
  if (target !== await Deno.realPath(ROOT)) return;
  await Deno.remove(folder);
  await Deno.mkdir(folder);
}

/** The options that packaging/npm/serf.js passes to Deno. This file is written last. */
const options = `${OUTPUT}/options.json`;
// For a git URL, npm runs this script twice.
if (!await isFresh(options, await newestSource(ROOT))) {
  await Deno.remove(OUTPUT, { recursive: true }).catch(() => {});
  await writeModules(ROOT, OUTPUT).then(() => writeDashboard(ROOT, OUTPUT)).finally(stop);
  await writeTypes(ROOT, OUTPUT);
  await Deno.writeTextFile(options, JSON.stringify(RUNTIME_OPTIONS));
}
await restoreGlobalFolder();
