/** The ways of installation that need no executable: with npm, and with `deno install`. */
import { equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, type RunningAgent, withAgents } from "../lab/agents.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { documentedInstall, ENV, inFolder, shell } from "../support/installation.ts";

/** True if Deno's or Node's debugger listens: on 127.0.0.1:9229, in the notation of Linux. */
function hasDebugger(): boolean {
  return Deno.readTextFileSync("/proc/net/tcp").includes(" 0100007F:240D 00000000:0000 0A ");
}

/**
 * Sends SIGUSR1 until the agent prints metrics. The first ones are complete after up to 10 s. Deno begins to listen for the
 * signal 0.5 s after its start, so the signal is repeated until that time is over too.
 */
async function dumpMetrics(agent: RunningAgent): Promise<void> {
  let signals = 0;
  await eventually("the agent prints its metrics", PATIENCE_MS, () => {
    Deno.kill(agent.pid, "SIGUSR1");
    return ++signals > 3 && agent.output.includes("serf-agent.serf.member.join");
  }, 500);
}

/** Runs an agent. It answers a command, passes `check`, and leaves the cluster after Ctrl-C. */
async function agentWorks(
  serf: string,
  host: string,
  check: (agent: RunningAgent) => Promise<void>,
): Promise<void> {
  await withAgents(async (start) => {
    const agent = await start({ binary: serf, name: "installed", host, env: ENV });
    try {
      const members = await runCommand(serf, ["members", `-rpc-addr=${agent.rpc}`], { env: ENV });
      match(members.stdout, /^installed .* alive/, members.stderr);
      await check(agent);
    } finally {
      // SIGKILL would end the launcher only.
      equal(await agent.signal("SIGINT"), 0, agent.output);
    }
    match(agent.output, /Gracefully shutting down/);
    equal((await runCommand(serf, ["members", `-rpc-addr=${agent.rpc}`], { env: ENV })).code, 1);
  });
}

Deno.test("npm installs the package from a git URL, and SIGUSR1 prints metrics and opens no debugger", () =>
  inFolder(async (prefix) => {
    await shell(prefix, await documentedInstall("docs/install-by-hand.md"), { npm_config_prefix: prefix });
    await Deno.stat(`${prefix}/share/man/man1/serf.1`);
    await agentWorks(`${prefix}/bin/serf`, "127.20.71.1", async (agent) => {
      await dumpMetrics(agent);
      Deno.kill(agent.pid, "SIGUSR2");
      ok(!hasDebugger() && !/debugger/i.test(agent.output), agent.output);
    });
  }));

/** Files with which a directory could decide what the launcher runs. Each program creates the file `ran`. */
const PLANTED = `
  mkdir -p node_modules/deno node_modules/.bin below
  printf '#!/bin/sh\\n: > "%s/ran"\\n' "$PWD" > deno
  chmod +x deno
  cp deno node_modules/deno/bin.sh
  ln -s ../deno/bin.sh node_modules/.bin/deno
  echo '{ "name": "deno", "version": "2.9.9", "bin": { "deno": "bin.sh" } }' > node_modules/deno/package.json
  echo "script-shell=$PWD/deno" > .npmrc
  echo 'no JSON' > deno.json`;

Deno.test("npm's archive runs without an installed Deno, and never runs programs planted in the working directory", () =>
  inFolder(async (prefix) => {
    await shell(prefix, `npm pack '${ROOT}'; npm install --global --ignore-scripts --prefix="$PWD" ./*.tgz`);
    await shell(prefix, 'mkdir path; for name in node npx sh; do ln -s "$(command -v $name)" path/; done');
    const path = `${prefix}/path`;
    await inFolder(async (folder) => {
      await shell(folder, PLANTED);
      for (
        const [cwd, PATH] of [[folder, path], [`${folder}/below`, path], [folder, `${path}:.`], [
          folder,
          ENV.PATH,
        ]] as const
      ) {
        const options = { cwd, env: { ...ENV, PATH }, timeoutMs: 300_000 };
        const { stdout, stderr } = await runCommand(`${prefix}/bin/serf`, ["version"], options);
        await shell(folder, "test ! -e ran");
        match(stdout, /Agent Protocol: 5/, `${cwd} ${PATH}: ${stderr}`);
      }
    });
  }));

Deno.test("if npm has not built the package, the command says what to do", () =>
  inFolder(async (folder) => {
    await shell(
      folder,
      `mkdir packaging; cp -r '${ROOT}/packaging/npm' packaging; cp '${ROOT}/package.json' .`,
    );
    const { code, stderr } = await runCommand("node", [`${folder}/packaging/npm/serf.js`], { env: ENV });
    equal(code, 1);
    match(stderr, /^serf: npm did not build this package: .*--ignore-scripts=false.*\n$/);
  }));

Deno.test("'deno install' installs main.ts from a URL, and no debugger stays open after SIGUSR1", () =>
  inFolder(async (root) => {
    const install = `deno install --global --allow-all --root "$PWD"`;
    await shell(root, `${install} --name=serf --unstable-net 'file://${ROOT}/main.ts'`);
    await agentWorks(`${root}/bin/serf`, "127.20.71.2", async (agent) => {
      await dumpMetrics(agent);
      await eventually("the debugger is closed", PATIENCE_MS, () => !hasDebugger());
    });
    await shell(root, `${install} --name=without 'file://${ROOT}/main.ts'`);
    const { stdout, stderr } = await runCommand(`${root}/bin/without`, ["agent", "-bind=127.20.71.3"], {
      env: ENV,
    });
    match(stdout + stderr, /install this program with --unstable-net/);
  }));
