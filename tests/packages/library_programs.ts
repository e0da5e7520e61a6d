/** Runs the programs of docs/library.md beside HashiCorp's agent, in a project with the installed package. */
import { equal } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";
import { eventually, membersOf, PATIENCE_MS, runCommand, withPeers } from "../lab/agents.ts";
import { THEIRS } from "../lab/binaries.ts";

/** What the programs import. With Node's types, Deno can check them. */
export const PACKAGES = ["hono@5.0.10", "@hono/node-server@2.2.0", "@types/node@26"];

/** A folder in which a user has installed the package, and written the programs of the page. */
export interface Project {
  readonly folder: string;
  /** The command that runs a program. */
  readonly runtime: readonly [program: string, ...args: string[]];
  /** The beginning of the addresses for the project's programs. */
  readonly network: string;
}

/** Tests the programs that use the network. */
export async function testPrograms(project: Project): Promise<void> {
  await testCacheAndProxy(project);
  await testKeys(project);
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
