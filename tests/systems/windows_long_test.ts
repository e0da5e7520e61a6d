/** `serf init`, the steps of the README and handlers with quotes on Windows, under an emulator. */
import { eventually, runCommand } from "../../lab/agents.ts";
import { equal, match, ok } from "../support/assert.ts";
import { DEBIAN_ROOT, foreignSerf, WINDOWS } from "../support/foreign_system.ts";
import { RunningChild } from "../support/running_child.ts";
import { OURS } from "../../lab/binaries.ts";

const LIMIT_MS = 300_000;
const RPC = "-rpc-addr=127.16.3.1:7373";

Deno.test({
  name: "on Windows, serf init sets up an agent that deploys with a handler in a folder with a space",
  ignore: OURS === undefined || DEBIAN_ROOT === undefined,
  fn: async () => {
    const outside = await Deno.makeTempDir({ prefix: "serf-systems-" });
    const folder = await Deno.makeTempDir({ dir: `${DEBIAN_ROOT}/tmp`, prefix: "my app " });
    try {
      await deploy(await foreignSerf(WINDOWS, outside), folder);
    } finally {
      for (const path of [outside, folder]) await Deno.remove(path, { recursive: true });
    }
  },
});

async function deploy(serf: string, folder: string): Promise<void> {
  const directory = `Z:${folder.slice(DEBIAN_ROOT!.length).replaceAll("/", "\\")}`;
  const run = (program: string, ...args: string[]) => runCommand(program, args, { timeoutMs: LIMIT_MS });
  equal((await run(serf, "init")).stdout, "Name a directory for the agent's files with -dir\n");
  const { code, stdout, stderr } = await run(serf, "init", `-dir=${directory}\\one`, "-advertise=127.16.3.1");
  equal(code, 0, stdout + stderr);
  ok(stdout.includes(`Start the agent: serf agent -config-dir "${directory}\\one"\n`), stdout);
  ok(!/sudo|systemctl|service/.test(stdout + stderr), stdout + stderr);

  await Deno.writeTextFile(
    `${folder}/deploy.cmd`,
    '@echo off\r\nset /p version=\r\necho %~1 %version%>"%~dp0version"\r\n',
  );
  const config = {
    checks: [{ name: "web", command: `type "${directory}\\version"`, interval: "1s", tags: { web: "80" } }],
    event_handlers: [{
      command: `"${directory}\\deploy.cmd" "two words"`,
      events: ["user:deploy"],
      retained: true,
    }],
  };
  await Deno.writeTextFile(`${folder}/one/web.json`, JSON.stringify(config));
  const agent = new RunningChild(
    serf,
    ["agent", "-config-dir", `${directory}\\one`, "-bind=127.16.3.1", RPC],
    "/",
  );
  try {
    ok(await agent.until("Log data will now stream in", LIMIT_MS), agent.stdout + agent.stderr);
    const rollout = await run(OURS!, "rollout", RPC, "-retain", "-observe=0", "deploy", "v1");
    equal(rollout.code, 0, rollout.stdout + agent.stdout);
    match(await Deno.readTextFile(`${folder}/version`), /^two words v1\s*$/);
    await eventually(
      "the check passes",
      LIMIT_MS,
      async () => (await run(OURS!, "members", RPC)).stdout.includes("web=80"),
    );
    match((await run(OURS!, "info", RPC)).stdout, /encrypted = true/);
  } finally {
    await agent.kill();
  }
}
