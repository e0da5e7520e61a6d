/**
 * The executable's entry point. It runs the script that implements the requested command.
 *
 * On Deno 2.9, `node:vm` and `node:zlib` make the runtime compile about 100 modules, which takes longer than a short
 * command. So only the engine, which needs these modules anyway, is compressed and has a code cache.
 */
import { readInvocation } from "../../../../lib/cli/invocation.ts";
import { ENGINE_START, type ScriptName } from "../file_names.ts";

/** The name of each command's script. bundle.ts defines it. */
declare const SCRIPT_OF_COMMAND: readonly [command: string, script: ScriptName][];

function runPlain(script: ScriptName): void {
  // An indirect `eval` runs the source as a separate script.
  globalThis.eval(Deno.readTextFileSync(`${import.meta.dirname}/${script}.js`));
}

function scriptFor(args: readonly string[]): ScriptName {
  const [command, side, , step] = args;
  if (command === "app" && (side === "call" || side === "serve") && step === "logs") return "logs_step";
  // Each of the other scripts can print the list of commands.
  return new Map(SCRIPT_OF_COMMAND).get(readInvocation(args).name) ?? "brief";
}

const script = scriptFor(Deno.args);
if (script === "engine") await import(import.meta.resolve(`./${ENGINE_START}`));
else runPlain(script);
