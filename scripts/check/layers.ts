/**
 * Checks the rules for the structure of the code. Prints each violation as `file:line: problem`, and exits with code 1
 * if there is one.
 *
 * - A layer imports only the layers below it, and no imports are circular.
 * - The folders import each other in one direction: see {@linkcode FOLDERS}.
 * - So do the folders of `lib/memberlist` and of `lib/deploy`.
 * - The Serf core and the RPC session know nothing about the features that are built on top of them.
 * - The core is synchronous. It gets the time and random numbers only from `Clock` and `Random`. It calls no functions
 *   of Deno.
 */
import { ROOT } from "../support/root.ts";

/** The layers of the gossip engine, from the lowest to the highest. */
const ENGINE = ["base", "wire", "app_contract", "report", "coordinate", "memberlist", "serf"];
/** These layers use no promises, and reach the operating system only through ports. */
const SYNCHRONOUS = [...ENGINE, "sim", "doctor", "history"];
/** The agent, and the layers of its parts. */
const AGENT = [
  "support",
  "checks",
  "handlers",
  "transfer",
  "peers",
  "retained",
  "deploy",
  "doctor",
  "history",
  "agent",
];

/** The layers that each layer may import, besides itself. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: [],
  wire: ["base"],
  app_contract: ["base"],
  report: ["base", "app_contract"],
  doctor: ["base", "app_contract", "report"],
  history: ["base", "report", "doctor"],
  coordinate: ["base", "wire"],
  memberlist: ["base", "wire", "report"],
  serf: ENGINE,
  sim: ENGINE,
  dns: ["base", "memberlist", "serf"],
  platform: ["base"],
  access: ["base"],
  support: ENGINE,
  checks: [...ENGINE, "support"],
  handlers: [...ENGINE, "support"],
  transfer: [...ENGINE, "support"],
  peers: [...ENGINE, "support"],
  retained: [...ENGINE, "support", "peers"],
  deploy: [...ENGINE, "support", "checks", "handlers", "transfer", "peers", "retained"],
  agent: [...ENGINE, "access", ...AGENT],
  rpc: [...ENGINE, "access", ...AGENT],
  http: ["base", "wire", "report", "coordinate", "serf", "dns", "access", ...AGENT, "rpc"],
  library: [...ENGINE, ...AGENT.filter((layer) => layer !== "deploy"), "rpc"],
  testing: [...SYNCHRONOUS, ...AGENT, "library"],
  daemon: ["base", "wire", "serf", "dns", "access", ...AGENT, "rpc", "http"],
  app: ["base", "app_contract", "access", "support"],
  cli: [...ENGINE, "access", ...AGENT, "rpc", "http", "daemon", "app"],
  ui: ["base", "report", "doctor", "history", "transfer", "deploy", "http"],
};

/** These files must not reach any of the {@linkcode FEATURES}, even through other files. */
const FEATURE_FREE = /^lib\/(?:wire|memberlist|serf|handlers)\//;
const FEATURES = /^lib\/(?:doctor|history|deploy|peers|retained|transfer|app)\//;
/** The session must not import a feature itself. Handlers keep their state in its attachment. */
const RPC_SESSION = "lib/rpc/rpc_session.ts";

/** The folders of the project. Each may import only earlier ones, so the build needs nothing from `tests`. */
const FOLDERS = ["lib", "scripts/support", "scripts/build", "tests/lab", "scripts", "tests"];

/**
 * The import order of the folders and top-level files within certain layers. Each may import earlier entries but not
 * later ones, even for types. Files are listed too, so that a file shared by all folders cannot hide a cycle.
 */
// deno-fmt-ignore
const ORDER_IN_LAYER: Readonly<Record<string, readonly string[]>> = {
  memberlist: [
    "formulas.ts", "counters.ts", "state", "options.ts", "messages", "delegate.ts", "engine.ts", "network", "ping",
    "membership", "gossip", "detector", "push_pull", "repair", "diagnosis", "inbound", "memberlist.ts",
  ],
  deploy: [
    "model", "peers", "records", "leases", "secrets", "file_sets", "host", "rollback", "fleet", "file_choice", "rollback_plan",
    "leader", "status", "deployments.ts",
  ],
};

/** The only file of `lib/platform` that the layers above the core may import. */
const PLATFORM_TYPES = "lib/platform/platform.ts";

/**
 * The only file above the core that may import the real platforms, because applications do not choose one themselves.
 */
const LIBRARY_PLATFORM = "lib/library/host_platform.ts";

/** The only file in `lib/cli/commands` that may import `lib/sim`. */
const SIMULATOR_COMMAND = "lib/cli/commands/sim.ts";

/** The only file of `lib` that may end the process. */
const PROGRAM_RUNNER = "lib/platform/process/run_program.ts";

const BANNED_IN_CORE: readonly (readonly [RegExp, string])[] = [
  [/\basync\b|\bawait\b|\bPromise\b/, "the core is synchronous: take a callback"],
  [/\bDeno\./, "the core is independent of the runtime: use a port"],
  [/\bDate\b/, "take the time from Clock"],
  [/\bMath\.random\b|\bcrypto\.getRandomValues\b/, "take randomness from Random"],
  [/\bperformance\b/, "take the time from Clock"],
  [/\bsetTimeout\b|\bsetInterval\b|\bqueueMicrotask\b/, "arm a Timer"],
  [/\bconsole\./, "log through Logger"],
];

const BANNED_EVERYWHERE: readonly (readonly [RegExp, string])[] = [
  [/\blocaleCompare\b|\bIntl\b|\btoLocale/, "costs 10 ms at start-up: compare with < and >"],
  [
    /\.(?:[gs]et(?:FullYear|Month|Date|Day|Hours|Minutes)|to(?:Date|Time)String)\(/,
    "Date can have the wrong time zone: use lib/support/local_time.ts",
  ],
  [/\bas any\b/, "use the real type"],
];

/**
 * For each npm package, the files that may import it. They use the full specifier from deno.json, such as
 * `npm:re2js@2.11.0`, so that the program also runs without deno.json: `deno install --global` ignores that file.
 */
const PACKAGES: Readonly<Record<string, RegExp>> = {
  "@noble/ciphers": /^lib\/wire\/aes192\.ts$/,
  "dns-packet": /^lib\/daemon\//,
  "dotenv": /^lib\/app\/env_file\.ts$/,
  "re2js": /^lib\/support\/regex\//,
};
const { imports: VERSIONS } = JSON.parse(await Deno.readTextFile(`${ROOT}/deno.json`)) as {
  imports: Readonly<Record<string, string>>;
};
/** Only the build reads the dashboard's sources, so they can use the bare specifiers from deno.json. */
const BUNDLED_IN_DASHBOARD = /^preact(\/hooks)?$/;
const NODE_IN_CORE = /^node:(crypto|zlib|buffer)$/;

const IMPORT = /(?:from|import)\s*\(?\s*"([^"]+)"/;

function layerOf(path: string): string | undefined {
  return path.match(/^lib\/([^/]+)\//)?.[1];
}

/** Converts `specifier`, a path relative to `file`, to a path relative to the project's directory. */
function resolveImport(file: string, specifier: string): string {
  return new URL(specifier, `file:///${file}`).pathname.slice(1);
}

function checkImport(file: string, specifier: string): string | undefined {
  const layer = layerOf(file);
  if (layer === undefined) return undefined;
  if (specifier.startsWith("node:")) {
    if (!SYNCHRONOUS.includes(layer)) return undefined;
    return layer === "wire" && NODE_IN_CORE.test(specifier)
      ? undefined
      : `lib/${layer} must not import ${specifier}`;
  }
  if (layer === "ui" && BUNDLED_IN_DASHBOARD.test(specifier)) return undefined;
  if (!specifier.startsWith(".")) {
    const name = Object.keys(PACKAGES).find((name) => `${specifier}/`.startsWith(`${VERSIONS[name]}/`));
    return name !== undefined && PACKAGES[name]!.test(file)
      ? undefined
      : `${file} must not import ${specifier}`;
  }
  const target = resolveImport(file, specifier);
  if (!target.startsWith("lib/")) return `${target} is outside lib: the program cannot use it`;
  if (file === RPC_SESSION && FEATURES.test(target)) return `the RPC session must not import ${target}`;
  const below = layerOf(target);
  if (below === undefined || below === layer || target === PLATFORM_TYPES && !SYNCHRONOUS.includes(layer)) {
    return undefined;
  }
  if (below === "sim" && file === SIMULATOR_COMMAND) return undefined;
  if (below === "platform" && file === LIBRARY_PLATFORM) return undefined;
  return MAY_IMPORT[layer]?.includes(below) ? undefined : `lib/${layer} must not import lib/${below}`;
}

/**
 * Finds circular imports, including type imports. A reader cannot understand one file in a cycle without reading them
 * all.
 */
function findCircularImports(imports: ReadonlyMap<string, readonly string[]>): string[] {
  const violations: string[] = [];
  const done = new Set<string>();
  const visit = (file: string, path: readonly string[]) => {
    const start = path.indexOf(file);
    if (start >= 0) {
      const circle = path.slice(start).concat(file).join(" -> ");
      violations.push(`${file}:1: circular import: ${circle}`);
    } else if (!done.has(file)) {
      for (const target of imports.get(file) ?? []) visit(target, [...path, file]);
      done.add(file);
    }
  };
  for (const file of imports.keys()) visit(file, []);
  return violations;
}

/** Finds the imports through which a {@linkcode FEATURE_FREE} file depends on a feature. */
function findFeatureImports(imports: ReadonlyMap<string, readonly string[]>): string[] {
  const violations: string[] = [];
  const reached = new Set(imports.keys().filter((file) => FEATURE_FREE.test(file)));
  for (const file of reached) {
    for (const target of imports.get(file) ?? []) {
      if (FEATURES.test(target)) violations.push(`${file}:1: the Serf core must not depend on ${target}`);
      else reached.add(target);
    }
  }
  return violations;
}

/** Finds the imports that go against the order of {@linkcode FOLDERS}. */
function checkDirection(file: string, targets: readonly string[]): string[] {
  const rank = (path: string) => FOLDERS.findIndex((folder) => path.startsWith(`${folder}/`));
  return targets.filter((target) => rank(target) > rank(file))
    .map((target) => `${file}:1: ${FOLDERS[rank(file)]} must not import ${target}`);
}

/** Finds the imports that go against {@linkcode ORDER_IN_LAYER}. */
function checkOrderInLayer(file: string, targets: readonly string[]): string[] {
  const layer = layerOf(file);
  const order = layer === undefined ? undefined : ORDER_IN_LAYER[layer];
  if (order === undefined) return [];
  const rank = (path: string) => order.indexOf(path.split("/")[2]!);
  if (rank(file) < 0) return [`${file}:1: add it to ORDER_IN_LAYER of scripts/check/layers.ts`];
  return targets.filter((target) => layerOf(target) === layer && rank(target) > rank(file))
    .map((target) => `${file}:1: ${order[rank(file)]} must not import ${target}`);
}

/** All files that `file` imports, statically or dynamically, or starts as a worker. */
export function importsOf(file: string, source: string): string[] {
  const found = source.matchAll(/\b(?:from|import|new URL)\s*\(?\s*"(\.[^"]+)"/g);
  return Array.from(found, ([, specifier]) => resolveImport(file, specifier!));
}

function checkFile(file: string, source: string): string[] {
  const violations: string[] = [];
  const lines = source.split("\n");
  const texts = withoutComments(source).split("\n");
  const layer = layerOf(file);
  // The dashboard runs in a browser, so it does not affect the program's startup time.
  const banned = layer === undefined || layer === "ui"
    ? []
    : SYNCHRONOUS.includes(layer)
    ? [...BANNED_IN_CORE, ...BANNED_EVERYWHERE]
    : BANNED_EVERYWHERE;
  if (layer !== undefined && !Object.hasOwn(MAY_IMPORT, layer)) {
    violations.push(
      `${file}:1: add lib/${layer} to MAY_IMPORT in scripts/check/layers.ts, and to lib/README.md`,
    );
  }
  texts.forEach((code, index) => {
    const place = `${file}:${index + 1}`;
    for (const [pattern, advice] of banned) {
      if (pattern.test(code)) violations.push(`${place}: ${pattern.source}: ${advice}`);
    }
    if (layer !== undefined && file !== PROGRAM_RUNNER && /\bDeno\.exit\b/.test(code)) {
      violations.push(`${place}: only ${PROGRAM_RUNNER} ends the process`);
    }
    const specifier = code.trim() === "" ? undefined : lines[index]!.match(IMPORT)?.[1];
    const problem = specifier === undefined ? undefined : checkImport(file, specifier);
    if (problem !== undefined) violations.push(`${place}: ${problem}`);
  });
  return violations;
}

/** Removes comments and the contents of strings, but preserves line breaks. */
function withoutComments(source: string): string {
  const part = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|\/\*[^]*?\*\/|\/\/.*/g;
  return source.replace(part, (text) => text.startsWith("/") ? text.replace(/./g, "") : '""');
}

async function* sources(path: string): AsyncGenerator<string> {
  for await (const entry of Deno.readDir(`${ROOT}/${path}`)) {
    const child = `${path}/${entry.name}`;
    if (entry.isDirectory) yield* sources(child);
    else if (/\.tsx?$/.test(entry.name)) yield child;
  }
}

/** @param files the source text of each file, by its path in the project. */
export function findViolations(files: ReadonlyMap<string, string>): string[] {
  const imports = new Map(Array.from(files, ([file, source]) => [file, importsOf(file, source)]));
  const inFiles = [...imports].flatMap(([file, targets]) => [
    ...checkFile(file, files.get(file)!),
    ...checkDirection(file, targets),
    ...checkOrderInLayer(file, targets),
  ]);
  return [...inFiles, ...findFeatureImports(imports), ...findCircularImports(imports)];
}

if (import.meta.main) {
  const files = new Map<string, string>();
  for (const folder of ["lib", "tests/lab", "scripts"]) {
    for await (const file of sources(folder)) files.set(file, await Deno.readTextFile(`${ROOT}/${file}`));
  }
  const violations = findViolations(files);
  for (const violation of violations) console.log(violation);
  console.log(`layers: ${files.size} files, ${violations.length} violations`);
  if (violations.length > 0) Deno.exit(1);
}
