/**
 * Makes the code caches of the bundle's scripts, so that V8 does not compile the scripts at each start. With a code
 * cache, an agent is ready after 126 ms instead of 166 ms.
 *
 * A helper program runs all scripts, because V8 only caches functions that were called. The helper program is compiled
 * like the executable, so that the executable accepts the caches.
 */
import { createHash } from "node:crypto";
import { deflateRawSync } from "node:zlib";
import { packedFiles, SCRIPTS } from "./bundle.ts";
import type { Compile } from "./compile.ts";
import { BuildError, run } from "./run.ts";
import { executableFor } from "../targets.ts";

/** Time limit for the program that makes a code cache. After this time, the program exits with code 1. */
const RUN_MS_MAX = 60_000;

/** The number of successive runs that must make the same code cache before the build uses the cache. */
const EQUAL_RUNS = 3;

/** Maximum number of runs for the code cache of one script. The build fails if the runs still make different caches. */
const RUNS_MAX = 30;

/** The name of the cache file in a run that only helps another one. */
const UNUSED = "unused";

/** Timeouts up to this length still end while the clock stands still: the pause between two writes of the log. */
const PAUSE_MS_MAX = 10;

/**
 * The source of the program that makes code caches. The variables `CODE_SCRIPT` and `CODE_CACHE` name a script and its
 * cache file. With arguments, the program runs the script and writes the cache. Without arguments, the program checks
 * the cache: the exit code is 1 if V8 rejects the cache.
 *
 * The clock stands still in the runs whose cache is used. Otherwise, more timers would fire on a busy machine, and their
 * functions would be in the cache.
 */
const MAKER_TEXT = `import { Script } from "node:vm";
const filename = Deno.env.get("CODE_SCRIPT") + ".js", path = Deno.env.get("CODE_CACHE");
const source = Deno.readTextFileSync(import.meta.dirname + "/" + filename);
Deno.unrefTimer(setTimeout(() => Deno.exit(1), ${RUN_MS_MAX}));
if (!path.endsWith("/${UNUSED}")) {
  const setRealTimeout = setTimeout;
  performance.now = () => 0;
  globalThis.setTimeout = (callback, ms) => ms <= ${PAUSE_MS_MAX} ? setRealTimeout(callback, ms) : undefined;
}
if (Deno.args.length > 0) {
  const script = new Script(source, { filename });
  addEventListener("unload", () => Deno.writeFileSync(path, script.createCachedData()));
  script.runInThisContext();
} else {
  const cachedData = Deno.readFileSync(path);
  Deno.exit(new Script(source, { filename, cachedData }).cachedDataRejected ? 1 : 0);
}
`;

/**
 * Writes the compressed scripts and their code caches into the bundle's directory. In a build for another system, the
 * caches are empty, because only that system can make them.
 *
 * @param directory the bundle's directory.
 * @param compile makes executables for this system. Omit it in a build for another system.
 * @throws {BuildError} when a cache cannot be made, or when V8 does not accept it.
 */
export async function packScripts(directory: string, compile?: Compile): Promise<void> {
  const isHost = compile !== undefined;
  if (isHost) await makeCaches(directory, compile);
  for (const script of SCRIPTS) {
    const { text, cache } = packedFiles(script);
    const code = isHost ? await Deno.readFile(`${directory}/${script}.cache`) : new Uint8Array(0);
    await Deno.writeFile(
      `${directory}/${text}`,
      deflateRawSync(await Deno.readFile(`${directory}/${script}.js`)),
    );
    await Deno.writeFile(`${directory}/${cache}`, deflateRawSync(code));
  }
}

async function makeCaches(directory: string, compile: Compile): Promise<void> {
  const entry = `${directory}/cache_maker.js`;
  const maker = `${directory}/${executableFor(Deno.build.target)}`;
  await Deno.writeTextFile(entry, MAKER_TEXT);
  const texts = SCRIPTS.map((script) => `${directory}/${script}.js`);
  // A cache marks the functions that another thread is just compiling, so it would differ from run to run. V8 accepts
  // a cache with and without this flag.
  await compile({ entry, included: texts, v8Flags: ["--no-concurrent-sparkplug"] }, maker);
  const runScript = (script: typeof SCRIPTS[number], cache: string, ...args: string[]) =>
    run(directory, maker, args, { CODE_SCRIPT: script, CODE_CACHE: `${directory}/${cache}` }, true);

  const start = ["agent", "-node=a", "-bind=127.0.0.1:0"];
  // Nothing listens on the address `join`. So the agent cannot join, and exits. This is intended: an agent that
  // continues to run calls functions in a different order each time, and each run would make a different cache.
  const join = `127.0.0.1:${freePort()}`;
  await repeatUntilEqual(`${directory}/engine.cache`, async () => {
    const failed = await runScript(
      "engine",
      "engine.cache",
      ...start,
      "-rpc-addr=127.0.0.1:0",
      `-join=${join}`,
    );
    if (!failed.text.includes(`Failed to join ${join}`)) {
      throw new BuildError(`no code cache: ${failed.text}`);
    }
  });

  const rpc = `-rpc-addr=127.0.0.1:${freePort()}`;
  let isRunning = true;
  const agent = runScript("engine", UNUSED, ...start, rpc).finally(() => isRunning = false);
  const members = () => runScript("brief", "brief.cache", "members", rpc);
  const info = () => runScript("commands", "commands.cache", "info", rpc);
  let listed = await members();
  while (!listed.ok && isRunning) listed = await members();
  if (listed.ok) await repeatUntilEqual(`${directory}/brief.cache`, members);
  if (listed.ok) await repeatUntilEqual(`${directory}/commands.cache`, info);
  await runScript("commands", UNUSED, "leave", rpc);
  const ended = await agent;
  if (!listed.ok || !ended.ok) throw new BuildError(`no code cache: ${listed.text}${ended.text}`);

  for (const script of SCRIPTS) {
    const taken = await runScript(script, `${script}.cache`);
    if (!taken.ok) throw new BuildError(`V8 refuses the code cache: ${taken.text.trim()}`);
  }
  await Deno.remove(maker);
}

/**
 * Repeats `makeCache` until {@linkcode EQUAL_RUNS} successive runs have made the same cache, so that every build has
 * the same bytes. Input and output can still end in another order, which makes a different cache.
 */
async function repeatUntilEqual(cache: string, makeCache: () => Promise<unknown>): Promise<void> {
  let last = "";
  let equal = 0;
  for (let runs = 0; runs < RUNS_MAX && equal < EQUAL_RUNS; runs++) {
    await makeCache();
    const hash = createHash("sha256").update(await Deno.readFile(cache)).digest("hex");
    equal = hash === last ? equal + 1 : 1;
    last = hash;
  }
  if (equal < EQUAL_RUNS) throw new BuildError(`no code cache: ${RUNS_MAX} runs made different ones`);
}

function freePort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}
