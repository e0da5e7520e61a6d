/** The ways of installation that need no executable: with npm, and with `deno install`. */
import { dirname } from "node:path";
import { equal, match } from "../support/assert.ts";
import { runCommand, withAgents } from "../../lab/agents.ts";
import { ROOT } from "../../scripts/root.ts";

/** npm and Deno find their caches and the way to the registry in the environment. */
const ENV = {
  ...Deno.env.toObject(),
  PATH: `${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`,
  NO_COLOR: "1",
};

/** Runs a command of an installation. It can download packages. */
async function install(command: string, ...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await runCommand(command, args, { env: ENV, timeoutMs: 300_000 });
  equal(code, 0, stdout + stderr);
}

async function inFolder(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "serf-installed-" });
  try {
    await run(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** Runs an agent. It answers a command, and leaves the cluster after Ctrl-C. */
async function agentWorks(serf: string, host: string): Promise<void> {
  await withAgents(async (start) => {
    const agent = await start({ binary: serf, name: "installed", host, env: ENV });
    const members = await runCommand(serf, ["members", `-rpc-addr=${agent.rpc}`], { env: ENV });
    match(members.stdout, /^installed .* alive/, members.stderr);
    equal(await agent.signal("SIGINT"), 0, agent.output);
    match(agent.output, /Gracefully shutting down/);
    equal((await runCommand(serf, ["members", `-rpc-addr=${agent.rpc}`], { env: ENV })).code, 1);
  });
}

Deno.test("npm installs the package from a git URL", () =>
  inFolder(async (prefix) => {
    await install("npm", "install", "--global", `--prefix=${prefix}`, `git+file://${ROOT}`);
    await agentWorks(`${prefix}/bin/serf`, "127.20.71.1");
    await Deno.stat(`${prefix}/share/man/man1/serf.1`);
  }));

Deno.test("npm installs its own archive of the package, which runs without an installed Deno", () =>
  inFolder(async (prefix) => {
    await install("npm", "pack", `--pack-destination=${prefix}`, ROOT);
    const [archive] = Deno.readDirSync(prefix);
    await install("npm", "install", "--global", `--prefix=${prefix}`, `${prefix}/${archive!.name}`);
    await Deno.mkdir(`${prefix}/path`);
    for (const program of ["node", "npx", "sh"]) {
      await install("sh", "-c", 'ln -s "$(command -v "$1")" "$0"', `${prefix}/path/${program}`, program);
    }
    const env = { ...ENV, PATH: `${prefix}/path` };
    const { stdout, stderr } = await runCommand(`${prefix}/bin/serf`, ["version"], { env });
    match(stdout, /Agent Protocol: 5/, stderr);
  }));

Deno.test("'deno install' installs main.ts from a URL", () =>
  inFolder(async (root) => {
    const options = ["install", "--global", "--allow-all", "--root", root];
    await install(Deno.execPath(), ...options, "--name=serf", "--unstable-net", `file://${ROOT}/main.ts`);
    await agentWorks(`${root}/bin/serf`, "127.20.71.2");
    await install(Deno.execPath(), ...options, "--name=without", `file://${ROOT}/main.ts`);
    const { stdout, stderr } = await runCommand(`${root}/bin/without`, ["agent", "-bind=127.20.71.3"], {
      env: ENV,
    });
    match(stdout + stderr, /install this program with --unstable-net/);
  }));
