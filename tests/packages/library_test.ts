/**
 * The library as users have it: npm installs the package in a project, once from npm's archive for Node.js, and once from
 * a git URL for Deno. There, the programs of docs/library.md run beside HashiCorp's agent.
 */
import { equal, ok } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";
import { eventually, membersOf, PATIENCE_MS, runCommand, withPeers } from "../lab/agents.ts";
import { THEIRS } from "../lab/binaries.ts";
import { ROOT } from "../lab/root.ts";
import { testApi, testExamples } from "./library_api.ts";
import * as loaders from "./loaders.ts";
import { inProject, installArchive, LIBRARY_PROGRAMS as PROGRAMS, run } from "./project.ts";
import { testNewTypeScript, testOldTypeScript, writeTypedPrograms } from "./typed_programs.ts";

/** What the programs import. With Node's types, Deno can check them. */
const PACKAGES = ["hono@5.0.3", "@hono/node-server@2.1.13", "@types/node@20"];
/** A release of the oldest Deno that the library supports. Its modules for Node.js are less complete. */
const OLD_DENO = "deno@2.4.2";
/** The limit for the library's code, with RE2. An import of the whole agent would exceed it. */
const LIBRARY_BYTES_MAX = 680_000;
/** The limit for npm's archive, which also has the command `serf` and the dashboard. docs/service.md has its size. */
const ARCHIVE_BYTES_MAX = 780_000;

/** A folder in which a user has installed the package, and written the programs of the page. */
interface Project {
  readonly folder: string;
  /** The command that runs a program. */
  readonly runtime: readonly [program: string, ...args: string[]];
  /** The beginning of the addresses for the project's programs. */
  readonly network: string;
}

/** The path of the executable. `npx` would not pass signals on. */
async function oldDeno(): Promise<string> {
  return (await run(ROOT, "npx", "-y", OLD_DENO, "eval", "--no-config", "console.log(Deno.execPath())"))
    .trim();
}

/** Starts programs, and ends them after the test. */
async function withPrograms(
  { folder, runtime: [program, ...options], network }: Project,
  test: (start: (file: string, host: number, ...args: string[]) => RunningChild) => Promise<void>,
): Promise<void> {
  const children: RunningChild[] = [];
  try {
    await test((file, host, ...args) => {
      const child = new RunningChild(program, [...options, file, `${network}.${host}`, ...args], folder);
      children.push(child);
      return child;
    });
  } catch (error) {
    for (const { stdout, stderr } of children) {
      console.error(`---\n${stdout.slice(-1000)}${stderr.slice(-1000)}`);
    }
    throw error;
  } finally {
    await Promise.all(children.map((child) => child.kill()));
  }
}

async function ask(host: string, method = "GET"): Promise<string | undefined> {
  const response = await fetch(`http://${host}:8080/x`, { method }).catch(() => undefined);
  const text = await response?.text();
  return response?.ok ? text : undefined;
}

/** Three instances clear their caches together, beside HashiCorp's agent. Then a proxy uses them. */
async function testCacheAndProxy(project: Project): Promise<void> {
  const { network } = project;
  await withPeers(async (startAgent) => {
    const agent = await startAgent({ binary: THEIRS!, name: "theirs", host: `${network}.1` });
    await withPrograms(project, async (start) => {
      const instances = [2, 3, 4].map((host) => start("cache.js", host, agent.spec.host));
      await eventually("HashiCorp's agent sees all", PATIENCE_MS, async () => {
        const members = await membersOf(THEIRS!, agent.rpc);
        return members.filter(({ status }) => status === "alive").length === 4;
      });
      // The members load RE2 for this filter.
      const query = ["query", `-rpc-addr=${agent.rpc}`, "-tag", "http=80[0-9]+", "x"];
      await eventually("all members answer a query", PATIENCE_MS, async () => {
        return (await runCommand(THEIRS!, query)).stdout.includes("Total Acks: 3");
      });
      const hosts = [2, 3, 4].map((host) => `${network}.${host}`);
      await testCache(hosts);
      start("proxy.js", 5, agent.rpc);
      await testProxy(`${network}.5`, hosts);
      await instances[0]!.kill();
      await testProxy(`${network}.5`, hosts.slice(1));
    });
  });
}

async function testCache(hosts: readonly string[]): Promise<void> {
  const askAll = () => Promise.all(hosts.map((host) => ask(host)));
  const cached = await eventually("all answer from their caches", PATIENCE_MS, async () => {
    const texts = await askAll();
    const again = await askAll();
    return texts.every((text, index) => text !== undefined && text === again[index]) && texts;
  });
  equal(await ask(hosts[1]!, "DELETE"), "cleared");
  await eventually("all caches are cleared", PATIENCE_MS, async () => {
    return (await askAll()).every((text, index) => text !== undefined && text !== cached[index]);
  });
}

/** Waits until the proxy sends its requests to all of `hosts` in turn, and to no other. */
async function testProxy(proxy: string, hosts: readonly string[]): Promise<void> {
  await eventually(`the proxy uses ${hosts}`, PATIENCE_MS, async () => {
    const texts = await Promise.all(hosts.map(() => ask(proxy)));
    return texts.map((text) => text?.split(" ")[0]).sort().join() === hosts.join();
  });
}

/** Each key belongs to one of three instances, also after the death of one. */
async function testKeys(project: Project): Promise<void> {
  await withPrograms(project, async (start) => {
    const workers = [6, 7, 8].map((host) => start("worker.js", host, `${project.network}.6`));
    const areDivided = (workers: readonly RunningChild[]) => () => {
      const lines = workers.map(({ stdout }) => stdout.trimEnd().split("\n").at(-1)!);
      const keys = lines.flatMap((line) => line.split(" ").slice(1)).sort();
      return keys.join() === "billing,mail,search";
    };
    await eventually("all have keys of their own", PATIENCE_MS, areDivided(workers));
    await workers.pop()!.kill();
    await eventually("the others have all keys", PATIENCE_MS, areDivided(workers));
  });
}

async function checkSize(path: string, bytesMax: number): Promise<void> {
  const { size } = await Deno.stat(path);
  ok(size < bytesMax, `${path} has ${size} bytes`);
}

async function testLoading(
  t: Deno.TestContext,
  folder: string,
  ...runtime: [string, ...string[]]
): Promise<void> {
  await t.step("import and require give the same classes", () => loaders.testSameClasses(folder, ...runtime));
  await t.step("a test that hangs says why", () => loaders.testHangHint(folder, ...runtime));
}

Deno.test("deno.json has a valid entry for JSR", async () => {
  await run(ROOT, Deno.execPath(), "publish", "--dry-run", "--allow-dirty");
});

Deno.test({
  name: "the programs of library.md run under Node.js, with the package from npm's archive",
  ignore: THEIRS === undefined,
  fn: (t) =>
    inProject("docs/library.md", PROGRAMS, async (folder) => {
      const archive = await installArchive(folder, ...PACKAGES);
      await checkSize(archive, ARCHIVE_BYTES_MAX);
      await checkSize(`${folder}/node_modules/serf-agent/dist/npm/library.cjs`, LIBRARY_BYTES_MAX);
      const tools = await loaders.installTools(folder);
      await t.step("publint and attw find no fault", () => loaders.testLinters(folder, tools, archive));
      await t.step("Jest loads it", () => loaders.testJest(folder, tools));
      await t.step("esbuild bundles it", () => loaders.testBundles(folder));
      await t.step("a stack trace has the lines of the sources", () => loaders.testSourceMap(folder));
      await testLoading(t, folder, "node");
      const project: Project = { folder, runtime: ["node"], network: "127.20.73" };
      await run(folder, "node", "partition.js");
      await testCacheAndProxy(project);
      await testKeys(project);
      await t.step("all calls work, with members and clients, on Node.js and Deno", () =>
        testApi(folder, "calls"));
      await t.step("the examples in TypeScript work", () =>
        testExamples(folder));
    }),
});

Deno.test({
  name: "the programs of library.md run under Deno, with the package from a git URL, and its types are right",
  ignore: THEIRS === undefined,
  fn: (t) =>
    inProject("docs/library.md", PROGRAMS, async (folder) => {
      await run(folder, "npm", "install", "--allow-git=all", `git+file://${ROOT}`, ...PACKAGES);
      await writeTypedPrograms(folder);
      await t.step("TypeScript 5.0 and 5.6", () => testOldTypeScript(folder));
      await t.step("TypeScript 6", () => testNewTypeScript(folder));
      await run(folder, Deno.execPath(), "check", "typed.ts", "released.ts", ...PROGRAMS);
      await testLoading(t, folder, Deno.execPath(), "run", "--allow-read");
      // Without --unstable-net, the library uses `node:dgram` for UDP.
      const projects: Project[] = [
        { folder, runtime: [Deno.execPath(), "run", "--allow-net", "--unstable-net"], network: "127.20.74" },
        { folder, runtime: [await oldDeno(), "run", "--allow-net", "--allow-sys"], network: "127.20.75" },
      ];
      for (const project of projects) {
        await run(folder, project.runtime[0], "run", "partition.js");
        await testCacheAndProxy(project);
        await testKeys(project);
      }
    }),
});

Deno.test("the oldest Deno passes the contract tests of the ports for Node.js", async () => {
  const options = ["--no-config", "--no-lock", "--no-check", "--allow-all"];
  await run(ROOT, await oldDeno(), "test", ...options, "tests/contract/node_suites.ts");
});
