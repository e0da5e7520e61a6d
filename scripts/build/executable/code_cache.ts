/**
 * Makes the code cache of the script `engine.js`, so that V8 does not compile it at each start. "Deno versions" in
 * CONTRIBUTING.md says how much time that saves.
 *
 * A helper program runs the script, because V8 only caches functions that were called. The helper program is compiled
 * like the executable, so that the executable accepts the cache.
 */
import { createHash } from "node:crypto";
import { deflateRawSync } from "node:zlib";
import type { Compile } from "./compile.ts";
import { ENGINE_CACHE, ENGINE_TEXT } from "./file_names.ts";
import { BuildError, run } from "./run.ts";
import { executableFor } from "../targets.ts";

/** Time limit for the program that makes a code cache. After this time, the program exits with code 1. */
const RUN_MS_MAX = 60_000;

/** How many consecutive runs must produce the same code cache before the build accepts it. */
const EQUAL_RUNS = 3;

/** The number of runs after which the build gives up on getting a reproducible cache. */
const RUNS_MAX = 30;

const SCRIPT = "engine.js";
const CACHE = "engine.cache";
/** The argument that asks the maker whether its runtime accepts any code cache, and the answer if it doesn't. */
const PROBE = "probe";
const NO_CACHES = "no caches";

/** Timeouts up to this length still fire while the clock is frozen. This covers the delay between log writes. */
const PAUSE_MS_MAX = 10;

/**
 * The source of the program that makes the code cache, in its working directory. With an agent's arguments, the
 * program runs the script and writes the cache. Without arguments, it checks the cache: the exit code is 1 if V8 rejects
 * it. With {@linkcode PROBE}, it tries the cache of a trivial script, under another name so that V8 can't reuse the
 * compiled code.
 *
 * The cache contains the functions that ran, so every run must call the same ones. The clocks are therefore frozen, and
 * the random numbers that set the first timers are constant. All directories appear empty, because the agent's search
 * for abandoned temporary files would otherwise race with its shutdown.
 */
const MAKER_TEXT = `import { Script } from "node:vm";
const filename = "${SCRIPT}", path = "${CACHE}";
const source = Deno.readTextFileSync(import.meta.dirname + "/" + filename);
Deno.unrefTimer(setTimeout(() => Deno.exit(1), ${RUN_MS_MAX}));
const setRealTimeout = setTimeout;
performance.now = () => 0;
Date.now = () => 1e12;
crypto.getRandomValues = (array) => array.fill(0x77777777);
Deno.readDir = async function* () {};
globalThis.setTimeout = (callback, ms) => ms <= ${PAUSE_MS_MAX} ? setRealTimeout(callback, ms) : undefined;
if (Deno.args[0] === "${PROBE}") {
  const cachedData = new Script("1", { filename: "a.js" }).createCachedData();
  if (new Script("1", { filename: "b.js", cachedData }).cachedDataRejected) console.log("${NO_CACHES}");
} else if (Deno.args.length > 0) {
  const script = new Script(source, { filename });
  addEventListener("unload", () => Deno.writeFileSync(path, script.createCachedData()));
  script.runInThisContext();
} else {
  const cachedData = Deno.readFileSync(path);
  Deno.exit(new Script(source, { filename, cachedData }).cachedDataRejected ? 1 : 0);
}
`;

/** Writes the engine's compressed text and code cache into the bundle's directory. V8 ignores an empty cache. */
export async function packEngine(directory: string, cache: Uint8Array = new Uint8Array(0)): Promise<void> {
  const text = await Deno.readFile(`${directory}/${SCRIPT}`);
  await Deno.writeFile(`${directory}/${ENGINE_TEXT}`, deflateRawSync(text));
  await Deno.writeFile(`${directory}/${ENGINE_CACHE}`, deflateRawSync(cache));
}

/**
 * @param directory the bundle's directory.
 * @param compile creates executables for this machine.
 * @returns undefined if the executable's runtime rejects every code cache, as Deno 2.9.10 does.
 * @throws {BuildError} if the cache cannot be created, or if V8 rejects it.
 */
export async function makeCache(directory: string, compile: Compile): Promise<Uint8Array | undefined> {
  const entry = `${directory}/cache_maker.js`;
  const maker = `${directory}/${executableFor(Deno.build.target)}`;
  await Deno.writeTextFile(entry, MAKER_TEXT);
  // Disable concurrent compilation. The cache records which functions another thread is compiling, so it would differ
  // from run to run. V8 accepts the cache with or without this flag.
  await compile(
    { entry, included: [`${directory}/${SCRIPT}`], v8Flags: ["--no-concurrent-sparkplug"] },
    maker,
  );
  // Ask the maker, because a fallback executable contains another Deno than the one that runs the build.
  const probe = await run(directory, maker, [PROBE], {}, true);
  const cache = probe.text.trim() === NO_CACHES ? undefined : await warmUp(directory, maker);
  await Deno.remove(maker);
  return cache;
}

/** Runs an agent in the maker. @returns the resulting cache, once V8 has accepted it. */
async function warmUp(directory: string, maker: string): Promise<Uint8Array> {
  // Nothing is listening on the `join` address, so the agent fails to join and exits. This is deliberate: an agent that
  // kept running would call functions in a different order each time, producing a different cache.
  const join = `127.0.0.1:${freePort()}`;
  const agent = ["agent", "-node=a", "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0", `-join=${join}`];
  await repeatUntilEqual(`${directory}/${CACHE}`, async () => {
    const { text } = await run(directory, maker, agent, {}, true);
    if (!text.includes(`Failed to join ${join}`)) {
      throw new BuildError(`the warm-up run printed unexpected output: ${text.trim()}`);
    }
  });

  const taken = await run(directory, maker, [], {}, true);
  if (!taken.ok) throw new BuildError(`V8 rejected the cache: ${taken.text.trim()}`);
  return await Deno.readFile(`${directory}/${CACHE}`);
}

/**
 * Repeats `writeCache` until {@linkcode EQUAL_RUNS} consecutive runs produce the same cache, so that builds are
 * reproducible. A single run is not enough, because I/O can complete in a different order, which changes the cache.
 */
async function repeatUntilEqual(cache: string, writeCache: () => Promise<unknown>): Promise<void> {
  let last = "";
  let equal = 0;
  for (let runs = 0; runs < RUNS_MAX && equal < EQUAL_RUNS; runs++) {
    await writeCache();
    const hash = createHash("sha256").update(await Deno.readFile(cache)).digest("hex");
    equal = hash === last ? equal + 1 : 1;
    last = hash;
  }
  if (equal < EQUAL_RUNS) throw new BuildError(`the cache was still not reproducible after ${RUNS_MAX} runs`);
}

function freePort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}
