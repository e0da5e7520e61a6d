/** The installed package in the tools that load it: `require`, Jest, bundlers, and the linters for packages. */
import { build, stop } from "esbuild";
import { runCommand } from "../lab/agents.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, match, ok } from "../support/assert.ts";
import { ENV, inFolder } from "../support/installation.ts";
import { run } from "./project.ts";

const TOOLS = {
  "jest": "30.5.2",
  "publint": "0.3.25",
  "@arethetypeswrong/cli": "0.18.6",
  "rollup": "5.2.1",
  "@rollup/plugin-commonjs": "29.1.2",
  "@rollup/plugin-node-resolve": "16.1.0",
};

/** The body of an asynchronous function with `Client`, `Member`, `TestNetwork` and `assert`. It needs each part that is loaded late. */
const USE = `
  const network = new TestNetwork(), [simulated] = await network.start("a", "b");
  assert.ok(simulated instanceof Member);
  await network.until(simulated.leave());

  const options = { bind: "127.20.76.1:0", encryptKey: Buffer.alloc(24, 1).toString("base64") };
  const a = await Member.start({ ...options, name: "a", tags: { role: "web" } });
  const b = await Member.start({ ...options, name: "b", join: [a.host + ":" + a.port] });
  try {
    a.answer("echo", ({ payload }) => payload);
    const texts = [];
    for await (const { text } of b.query("echo", Buffer.from("x"), { tags: { role: "^w.b$" } })) texts.push(text);
    assert.equal(texts.join(), "x");
    await assert.rejects(Member.start({ bind: a.host + ":" + a.port }), /address already in use/);
    await assert.rejects(Client.connect({ address: a.host + ":1" }), { code: "SERF_AGENT_UNREACHABLE" });
  } finally {
    for (const member of [a, b]) member.close();
  }

  const stored = { bind: "127.20.76.1:0", name: "c", snapshot: "snapshot" + Math.random() };
  const first = await Member.start(stored);
  await first.retain("motd", "hello").finally(() => first.leave());
  const second = await Member.start(stored);
  assert.equal((await second.retained().finally(() => second.leave()))[0].text, "hello");
`;
const REQUIRES = `const assert = require("node:assert/strict");
const { Client, Member } = require("serf-agent"), { TestNetwork } = require("serf-agent/testing");
`;
const IMPORTS = `import assert from "node:assert/strict";
import { Client, Member } from "serf-agent";
import { TestNetwork } from "serf-agent/testing";
`;

const BUNDLED = `${IMPORTS}(async () => {${USE}console.log("done")})();`;

const ROLLUP_CONFIG = `import commonjs from "@rollup/plugin-commonjs";
import { nodeResolve } from "@rollup/plugin-node-resolve";
export default { plugins: [nodeResolve(), commonjs()] };
`;

const JEST = `${REQUIRES}
test("require", async () => {${USE}}, 60_000);
test("fake timers", async () => {
  jest.useFakeTimers();
  const network = new TestNetwork(), [a] = await network.start("a", "b");
  network.crash("b");
  await network.until(async () => (await a.members()).some(({ status }) => status === "failed"));
}, 60_000);
`;

/** With its defaults, Jest refuses every `import()`, even that of a module of Node.js. */
const JEST_IMPORT = `${REQUIRES}
test("await import()", async () => {
  expect((await import("serf-agent")).Member).toBe(Member);
  expect((await import("serf-agent/testing")).TestNetwork).toBe(TestNetwork);
});
`;

const SAME_CLASSES = `import assert from "node:assert/strict";
import { createRequire } from "node:module";
for (const name of ["serf-agent", "serf-agent/testing"]) {
  assert.deepEqual({ ...await import(name) }, { ...createRequire(import.meta.url)(name) });
  for (const [key, value] of Object.entries(await import(name))) assert.equal(value.name, key);
}
`;

/** Installs {@linkcode TOOLS}. npm would need 20 s for that. @returns the folder with their commands. */
export async function installTools(folder: string): Promise<string> {
  await Deno.mkdir(`${folder}/tools`);
  await Deno.writeTextFile(`${folder}/tools/package.json`, JSON.stringify({ dependencies: TOOLS }));
  await run(`${folder}/tools`, Deno.execPath(), "install", "--quiet");
  return `${folder}/tools/node_modules/.bin`;
}

/** Jest without a configuration, in a project whose files are CommonJS. */
export async function testJest(folder: string, tools: string): Promise<void> {
  const project = `${folder}/jest`;
  await Deno.mkdir(project);
  await Deno.writeTextFile(`${project}/package.json`, "{}");
  const passed = async (file: string, text: string, ...flags: string[]) => {
    await Deno.writeTextFile(`${project}/${file}`, text);
    const args = [...flags, `${tools}/jest`, "--json", `--cacheDirectory=${folder}/cache`, file];
    return JSON.parse(await run(project, "node", ...args)).numPassedTests;
  };
  equal(await passed("require.test.js", JEST), 2);
  equal(await passed("import.test.js", JEST_IMPORT, "--experimental-vm-modules"), 1);
}

export async function testLinters(folder: string, tools: string, archive: string): Promise<void> {
  await run(folder, "node", `${tools}/publint`, "--strict", archive);
  await run(folder, "node", `${tools}/attw`, "--no-definitely-typed", archive);
}

/** `import` and `require` give the same classes, with their names. */
export async function testSameClasses(folder: string, ...runtime: [string, ...string[]]): Promise<void> {
  await Deno.writeTextFile(`${folder}/same.mjs`, SAME_CLASSES);
  await run(folder, ...runtime, "same.mjs");
}

/** A bundle runs without the package, in both formats. @param bundle writes the bundle of {@linkcode BUNDLED}. */
function testBundles(bundle: (format: "esm" | "cjs", outfile: string) => Promise<unknown>): Promise<void> {
  return inFolder(async (elsewhere) => {
    for (const [format, outfile] of [["esm", `${elsewhere}/a.mjs`], ["cjs", `${elsewhere}/a.cjs`]] as const) {
      await bundle(format, outfile);
      equal(await run(elsewhere, "node", outfile), "done\n");
    }
  });
}

export function testEsbuild(folder: string): Promise<void> {
  const stdin = { contents: BUNDLED, resolveDir: folder };
  return testBundles((format, outfile) => build({ stdin, bundle: true, platform: "node", format, outfile }))
    .finally(stop);
}

export async function testRollup(folder: string, tools: string): Promise<void> {
  const config = `${folder}/tools/rollup.config.mjs`;
  await Deno.writeTextFile(config, ROLLUP_CONFIG);
  await Deno.writeTextFile(`${folder}/bundled.mjs`, BUNDLED);
  await testBundles((format, outfile) =>
    run(
      folder,
      "node",
      `${tools}/rollup`,
      "bundled.mjs",
      `--config=${config}`,
      `--format=${format}`,
      `--file=${outfile}`,
    )
  );
}

/** A stack trace names the source file and the line that has thrown. Deno ignores the source maps of CommonJS. */
export async function testSourceMap(folder: string): Promise<void> {
  const program = `${IMPORTS}try { new TestNetwork().crash("x") } catch (error) { console.log(error.stack) }`;
  await Deno.writeTextFile(`${folder}/stack.mjs`, program);
  const stack = await run(folder, "node", "--enable-source-maps", "stack.mjs");
  const frames = Array.from(stack.matchAll(/serf-agent\/(lib\/[\w/]+\.ts):(\d+)/g), ([, file, line]) => {
    return Deno.readTextFileSync(`${ROOT}/${file}`).split("\n")[Number(line) - 1]!;
  });
  ok(
    frames.length === 2 && frames[0]!.includes("There is no member") && frames[1]!.includes("#seat("),
    stack,
  );
}

/** Without the hint, Node.js ends this program in silence. */
async function testHangHint(
  folder: string,
  ...[command, ...args]: [string, ...string[]]
): Promise<void> {
  const program = `${IMPORTS}const [a] = await new TestNetwork().start("a", "b"); await a.leave();`;
  await Deno.writeTextFile(`${folder}/hang.mjs`, program);
  const { stderr } = await runCommand(command, [...args, "hang.mjs"], { cwd: folder, env: ENV });
  match(stderr, /TestNetwork: leave\(\) of the member a waits, but virtual time stands still/);
}

/** Deno 2.4 gives a CommonJS module the real timers, even if the global ones are fake. The library must not mix them. */
export async function testFakeImmediates(folder: string, ...runtime: [string, ...string[]]): Promise<void> {
  const program = `${IMPORTS}const member = await Member.start({ name: "a", bind: "127.0.0.1:0" });
    await new Promise((resolve) => setImmediate(resolve));
    globalThis.setImmediate = () => "fake";
    globalThis.clearImmediate = (id) => assert.equal(id, "fake");
    member.setTags({ role: "web" }).catch(() => {});
    for (let turn = 0; turn < 20; turn++) await null;
    member.close();`;
  await Deno.writeTextFile(`${folder}/immediates.mjs`, program);
  await run(folder, ...runtime, "immediates.mjs");
}

export async function testLoading(
  t: Deno.TestContext,
  folder: string,
  ...runtime: [string, ...string[]]
): Promise<void> {
  await t.step("import and require give the same classes", () => testSameClasses(folder, ...runtime));
  await t.step("a test that hangs says why", () => testHangHint(folder, ...runtime));
}
