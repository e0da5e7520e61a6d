/**
 * Runs the script `engine.js` with its code cache. This is a separate module, so that the other scripts don't wait for
 * its imports.
 */
import buffer from "node:buffer";
import crypto from "node:crypto";
import path from "node:path";
import process from "node:process";
import { Script } from "node:vm";
import zlib from "node:zlib";
import { ENGINE_CACHE, ENGINE_TEXT } from "../file_names.ts";

// A script cannot import modules, and on Deno 2.9, the first use of `process.getBuiltinModule` compiles `node:module`
// and 50 other modules. So pass the script the modules that are loaded anyway. See `REQUIRE` in bundle.ts.
const importedModules = {
  "node:buffer": buffer,
  "node:crypto": crypto,
  "node:path": path,
  "node:process": process,
  "node:zlib": zlib,
};
Object.assign(globalThis, { importedModules });

function inflate(name: string): Uint8Array {
  // Each file fits in one chunk, so that no chunks need to be joined.
  return zlib.inflateRawSync(Deno.readFileSync(`${import.meta.dirname}/${name}`), { chunkSize: 1 << 22 });
}

const options = { filename: "engine.js", cachedData: inflate(ENGINE_CACHE) };
// `TextDecoder` is twice as fast as a `Buffer`'s `toString`.
new Script(new TextDecoder().decode(inflate(ENGINE_TEXT)), options).runInThisContext();
