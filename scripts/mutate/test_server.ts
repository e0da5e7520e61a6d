/**
 * The child process that runs single tests on request. `deno test` cannot do that without loading the code again, which
 * takes far longer than most tests. So this module replaces `Deno.test`, and calls the tests itself.
 */
import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import {
  type Hits,
  type LoadReply,
  type LoadRequest,
  REPLY_MARK,
  type RunReply,
  type RunRequest,
} from "./messages.ts";

type TestFunction = (context: typeof CONTEXT) => unknown;

interface Definition {
  readonly name: string;
  readonly ignore?: boolean;
  readonly fn: TestFunction;
}

/** The global state through which the instrumented code is controlled. The names are Stryker's. */
interface Switches {
  activeMutant?: string | undefined;
  hitCount?: number;
  hitLimit?: number;
  mutantCoverage: { static: Hits };
}

const switches: Switches = { mutantCoverage: { static: {} } };
const testsByFile = new Map<string, Definition[]>();
let registered: Definition[] = [];

/** Accepts the same forms of arguments as `Deno.test` and `step`: a title, options and a function. */
function definitionOf(args: readonly unknown[]): Definition {
  const parts = args.map((arg) =>
    typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
  );
  return Object.assign({}, ...parts);
}

const CONTEXT = {
  async step(...args: unknown[]): Promise<boolean> {
    const { ignore, fn } = definitionOf(args);
    if (!ignore) await fn(CONTEXT);
    return !ignore;
  },
};

async function load({ load: file, mutant }: LoadRequest): Promise<LoadReply> {
  switches.activeMutant = mutant;
  switches.hitLimit = Infinity;
  registered = [];
  await import(pathToFileURL(file).href);
  const tests = registered.filter(({ ignore }) => !ignore);
  testsByFile.set(file, tests);
  return { titles: tests.map(({ name }) => name), hits: switches.mutantCoverage.static };
}

async function run({ file, index, mutant, hitsMax = Infinity }: RunRequest): Promise<RunReply> {
  Object.assign(switches, { activeMutant: mutant, hitCount: 0, hitLimit: hitsMax });
  const startMs = cpuMs();
  let hasPassed = true;
  try {
    await testsByFile.get(file)![index]!.fn(CONTEXT);
  } catch {
    hasPassed = false;
  }
  // An unhandled rejection fails a test too. Deno reports it in the next turn of the event loop, and ends the process.
  await setImmediate();
  return {
    hasPassed,
    cpuMs: cpuMs() - startMs,
    hits: mutant === undefined ? switches.mutantCoverage.static : {},
  };
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * Reads synchronously, so that no read is left pending. The process then exits if a test waits for something that can
 * never happen.
 */
function readRequest(): LoadRequest | RunRequest | undefined {
  const buffer = new Uint8Array(4096);
  const decoder = new TextDecoder();
  let line = "";
  while (!line.endsWith("\n")) {
    const length = Deno.stdin.readSync(buffer);
    if (length === null) return undefined;
    line += decoder.decode(buffer.subarray(0, length), { stream: true });
  }
  return JSON.parse(line);
}

const register = (...args: unknown[]) => void registered.push(definitionOf(args));
Object.defineProperty(Deno, "test", { value: Object.assign(register, { ignore() {} }) });
Object.assign(globalThis, { __stryker__: switches });
// A test may replace `console.log`, and fail before it restores it.
const print = console.log;

for (let request = readRequest(); request !== undefined; request = readRequest()) {
  switches.mutantCoverage.static = {};
  const reply = "load" in request ? await load(request) : await run(request);
  print(`\n${REPLY_MARK}${JSON.stringify(reply)}`);
}
Deno.exit();
