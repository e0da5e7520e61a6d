/**
 * The file with which the executable starts. It runs the script that has the command.
 *
 * On Deno 2.9, `node:vm` and `node:zlib` make the runtime compile about 100 modules, which takes longer than a short
 * command. So only the engine, which needs these modules anyway, is compressed and has a code cache.
 */
import { readInvocation } from "../../../../lib/cli/invocation.ts";
import { ENGINE_CACHE, ENGINE_TEXT, type ScriptName } from "../file_names.ts";

/** The name of each command's script. bundle.ts defines it. */
declare const SCRIPT_OF_COMMAND: readonly [command: string, script: ScriptName][];

function runEngine(): void {
  const { Script } = process.getBuiltinModule("node:vm");
  const { inflateRawSync } = process.getBuiltinModule("node:zlib");
  // Each file fits in one chunk, so that no chunks need to be joined.
  const inflate = (name: string) =>
    inflateRawSync(Deno.readFileSync(`${import.meta.dirname}/${name}`), { chunkSize: 1 << 22 });
  const options = { filename: "engine.js", cachedData: inflate(ENGINE_CACHE) };
  // `TextDecoder` is twice as fast as a `Buffer`'s `toString`.
  new Script(new TextDecoder().decode(inflate(ENGINE_TEXT)), options).runInThisContext();
}

function runPlain(script: ScriptName): void {
  // Called in this way, `eval` runs the text as a script of its own.
  globalThis.eval(Deno.readTextFileSync(`${import.meta.dirname}/${script}.js`));
}

// Each script can print the list of commands.
const script = new Map(SCRIPT_OF_COMMAND).get(readInvocation(Deno.args).name) ?? "brief";
if (script === "engine") runEngine();
else runPlain(script);
