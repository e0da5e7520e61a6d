/** When a build does without a code cache, and when it fails. */
import { makeCache } from "../../../scripts/build/executable/code_cache.ts";
import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { inFolder } from "../../support/installation.ts";

/** Makes a cache on a runtime whose `node:vm` is a fake. @param isRejected an expression with the script's `source`. */
async function cacheWith(isRejected: string): Promise<Uint8Array | undefined> {
  const vm = `class Script {
    constructor(source, { cachedData }) { this.cachedDataRejected = cachedData && (${isRejected}) }
    createCachedData() { return Uint8Array.of(1, 2, 3) }
    runInThisContext() { console.log("Failed to join " + Deno.args.at(-1).split("=")[1]); Deno.exit(1) }
  }`;
  let cache: Uint8Array | undefined;
  await inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/engine.js`, "engine");
    cache = await makeCache(folder, async ({ entry }, file) => {
      await Deno.writeTextFile(entry, (await Deno.readTextFile(entry)).replace(/^import .*"node:vm";/, vm));
      const deno = `DENO_DIR='${folder}/deno' DENO_NO_UPDATE_CHECK=1 exec '${Deno.execPath()}'`;
      await Deno.writeTextFile(file, `#!/bin/sh\n${deno} run -A --no-config '${entry}' "$@"`, {
        mode: 0o755,
      });
    });
  });
  return cache;
}

Deno.test("a build has a code cache, unless its runtime rejects even the cache of a trivial script", async () => {
  deepEqual(await cacheWith("false"), Uint8Array.of(1, 2, 3));
  equal(await cacheWith("true"), undefined);
});

Deno.test("making the code cache fails if the runtime rejects only ours, or crashes on every cache", async () => {
  for (const isRejected of ['source === "engine"', "Deno.exit(139)"]) {
    await rejects(cacheWith(isRejected), /V8 rejected the cache/);
  }
});
