/** `serf init`, and the steps of the README, on two Windows hosts under an emulator. */
import { runCommand } from "../lab/agents.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { DEBIAN_ROOT, foreignSerf, WINDOWS } from "../support/foreign_system.ts";
import { RunningChild } from "../support/running_child.ts";

const LIMIT_MS = 300_000;
const SCRIPTS = {
  "deploy.cmd": [
    "@echo off",
    "set /p version=",
    'copy /y "%SERF_FILES%\\page" "%~dp0page" >nul',
    'echo %~1>"%~dp0argument"',
    "echo installed %version%",
  ],
  "check.cmd": ["@echo off", 'set /p page=<"%~dp0page"', 'if not "%page%"=="hello" exit 1'],
};

/** A directory stands for a host. */
class Host {
  /** The directory as Windows sees it. */
  readonly directory: string;
  agent: RunningChild | undefined;

  constructor(readonly serf: string, readonly folder: string, readonly address: string) {
    this.directory = `Z:${folder.slice(DEBIAN_ROOT!.length).replaceAll("/", "\\")}`;
  }

  /** @returns the output of `serf init`. */
  async setUp(...flags: string[]): Promise<string> {
    const { serf, folder, directory, address } = this;
    await Deno.mkdir(folder);
    for (const [name, lines] of Object.entries(SCRIPTS)) {
      await Deno.writeTextFile(`${folder}/${name}`, `${lines.join("\r\n")}\r\n`);
    }
    const config = {
      bind: address,
      checks: [{ name: "web", command: `"${directory}\\check.cmd"`, interval: "1s", tags: { web: "80" } }],
      event_handlers: [{
        command: `"${directory}\\deploy.cmd" "two words"`,
        events: ["user:deploy"],
        files: true,
        secrets: [],
      }],
    };
    await Deno.writeTextFile(`${folder}/web.json`, JSON.stringify(config));
    const args = [
      "init",
      `-dir=${directory}`,
      `-node=${folder.split("/").at(-1)}`,
      `-rpc-addr=${address}:7373`,
    ];
    const { code, stdout, stderr } = await runCommand(serf, [...args, ...flags], { timeoutMs: LIMIT_MS });
    equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  async start(): Promise<void> {
    const args = ["agent", "-config-dir", this.directory, `-rpc-addr=${this.address}:7373`];
    this.agent = new RunningChild(this.serf, args, "/");
    ok(
      await this.agent.until("Log data will now stream in", LIMIT_MS),
      this.agent.stdout + this.agent.stderr,
    );
  }

  async expect(code: number, text: RegExp, command: string, ...args: string[]): Promise<void> {
    const rpc = `-rpc-addr=${this.address}:7373`;
    const result = await runCommand(this.serf, [command, rpc, ...args], { timeoutMs: LIMIT_MS });
    match(result.stdout, text, result.stdout + result.stderr + this.agent!.stdout);
    equal(result.code, code);
  }

  read(name: string): Promise<string> {
    return Deno.readTextFile(`${this.folder}/${name}`);
  }
}

Deno.test({
  name:
    "on Windows, hosts set up by serf init deploy a file and roll back, even with a space in the handler's path",
  ignore: DEBIAN_ROOT === undefined,
  fn: async () => {
    const outside = await Deno.makeTempDir({ prefix: "serf-systems-" });
    const folder = await Deno.makeTempDir({ dir: `${DEBIAN_ROOT}/tmp`, prefix: "my app " });
    const serf = await foreignSerf(WINDOWS, outside);
    const one = new Host(serf, `${folder}/one`, "127.16.3.1");
    const two = new Host(serf, `${folder}/two`, "127.16.3.2");
    try {
      await makeCluster(one, two);
      await deploy(one, two);
      const sim = await runCommand(serf, ["sim", "-nodes=5"], { timeoutMs: LIMIT_MS });
      equal(sim.code, 0, sim.stdout + sim.stderr);
    } finally {
      for (const { agent } of [two, one]) await agent?.kill();
      for (const path of [outside, folder]) await Deno.remove(path, { recursive: true });
    }
  },
});

async function makeCluster(one: Host, two: Host): Promise<void> {
  const refused = await runCommand(one.serf, ["init"], { timeoutMs: LIMIT_MS });
  equal(refused.stdout, "Use -dir to specify a directory for the agent's files\n");
  const output = await one.setUp();
  ok(output.includes(`Start the agent: serf agent -config-dir "${one.directory}"\n`), output);
  ok(!/sudo|systemctl|service/.test(output), output);
  await one.start();
  await Deno.writeTextFile(`${one.folder}/secret`, `${/^serf\d:.*/m.exec(output)![0]}\r\n`);
  await two.setUp(`-join=${one.directory}\\secret`);
  await two.start();
  await two.expect(0, /encrypted = true/, "info");
}

async function deploy(one: Host, two: Host): Promise<void> {
  const file = `-file=page=${one.directory}\\new`;
  await Deno.writeTextFile(`${one.folder}/new`, "hello\r\n");
  await one.expect(
    0,
    /^two +ok .* installed v1$[^]*^Done: 2 ok/m,
    "rollout",
    "-observe=1s",
    file,
    "deploy",
    "v1",
  );
  equal(await two.read("argument"), "two words\r\n");
  await one.expect(0, /^web +2 of 2/m, "services");

  await Deno.writeTextFile(`${one.folder}/new`, "oops\r\n");
  await one.expect(
    1,
    /^two +FAILED .* the check 'web' fails/m,
    "rollout",
    "-check-timeout=10s",
    file,
    "deploy",
    "v2",
  );
  await one.expect(1, /The check `web` has been failing on two/, "doctor");

  // The records and the files must survive a restart.
  await two.expect(0, /^Graceful leave complete/, "leave");
  await two.agent!.ended();
  await two.start();
  await two.expect(0, /^Done: 1 ok, 1 skipped/m, "rollback", "-observe=1s", "deploy");
  deepEqual([await one.read("page"), await two.read("page")], ["hello\r\n", "hello\r\n"]);
  await one.expect(0, /^deploy +v1 +one, two /, "deployed");

  const device = `-file=nul=${one.directory}\\new`;
  await one.expect(
    1,
    /Windows does not allow the file name 'nul'/,
    "rollout",
    "-keep-files",
    device,
    "deploy",
    "v3",
  );
}
