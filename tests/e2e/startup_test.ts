/** The start and the end of the compiled program. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, RunningAgent, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { COMMANDS } from "../../lib/cli/all_commands.ts";
import { RunningChild } from "../support/running_child.ts";

testOurs("e2e: version prints the release, the protocol and the commit", async (ours) => {
  const result = await runCommand(ours, ["version"]);
  equal(result.code, 0);
  match(
    result.stdout,
    /^[0-9]+\.[0-9]+\.[0-9]+\S*\nAgent Protocol: 5 \(Understands back to: 2\)\nCommit: [0-9a-f]{8}(\+CHANGES)?\n$/,
  );
});

testOurs(
  "e2e: the executable finds each command, even if an argument is the name of another",
  async (ours) => {
    for (const { name, load } of COMMANDS) {
      const { help } = (await load()).default;
      for (const args of [[name, "-h", "agent", "members"], ["", "-h", "help", name]]) {
        equal((await runCommand(ours, args)).stdout, `${help}\n`, args.join(" "));
      }
    }
    match((await runCommand(ours, ["agent", "-v"])).stdout, /^Agent Protocol: /m);
  },
);

// CI runs this file on both runtimes. Deno 2.4 has all modules in its snapshot, and logs none.
testOurs("e2e: the frequent commands load no module of Node.js", (ours) =>
  withAgents(async (start) => {
    const directory = await Deno.makeTempDir();
    const config = {
      token_dir: `${directory}/tokens`,
      snapshot_path: `${directory}/snapshot`,
      event_handlers: ["query:slow=sleep 3; echo late", {
        command: "true",
        events: ["user:ship"],
        files: true,
      }],
    };
    await Deno.writeTextFile(`${directory}/config.json`, JSON.stringify(config));
    const socket = `unix:${directory}/rpc.sock`;
    const [tcp] = await Promise.all([
      start({
        binary: ours,
        name: "tcp",
        host: "127.0.71.5",
        args: [`-config-file=${directory}/config.json`],
      }),
      start({ binary: ours, name: "unix", host: "127.0.71.6", args: [`-rpc-addr=${socket}`] }),
    ]);
    const run = async (line: string, address = tcp.rpc) => {
      const env = { DENO_LOG_LAZY_LOAD: "1", SERF_RPC_ADDR: address, SERF_TOKEN_DIR: config.token_dir };
      const { code, stdout, stderr } = await runCommand(ours, line.split(" "), { env });
      equal(code, 0, `${line}: ${stdout}${stderr}`);
      return { stdout, modules: stderr.split("\n").filter((each) => /^\[lazy\].*node/.test(each)) };
    };
    const lines = [
      "members",
      "members -format=json",
      "event a b",
      "query -timeout=1s a",
      "tags -set a=b",
      "info",
    ];
    for (const line of lines) {
      for (const address of [tcp.rpc, socket]) deepEqual((await run(line, address)).modules, [], line);
    }
    for (
      const line of ["query slow", `rollout -observe=0 -file=${directory}/config.json ship v1`, "deployed"]
    ) {
      deepEqual((await run(line)).modules, [], line);
    }
    const isLazy = !/version = deno 2\.4\./.test((await run("info")).stdout);
    equal((await run("agent -h")).modules.length > 0, isLazy, "the runtime logs the modules that it loads");
    await Deno.remove(directory, { recursive: true });
  }));

testOurs("e2e: both sides of an application's logs step start without node:process", async (ours) => {
  const directory = await Deno.makeTempDir();
  const entry = { MESSAGE: "hello", _SYSTEMD_UNIT: "absent-web.service", __REALTIME_TIMESTAMP: "1" };
  const journalctl = `#!/bin/sh\necho '${JSON.stringify(entry)}'\nexec sleep 600\n`;
  await Deno.writeTextFile(`${directory}/journalctl`, journalctl, { mode: 0o755 });
  const env = {
    DENO_LOG_LAZY_LOAD: "1",
    PATH: `${directory}:${Deno.env.get("PATH")}`,
    REQUEST: JSON.stringify({
      process: "",
      count: 1,
      isExplanation: false,
      search: { exclude: [], count: 1 },
    }),
  };
  for (const [side, code, output] of [["call", 1, /^Rerun 'serf app add absent'/], ["serve", 0, /"hello"/]]) {
    const line = `echo "$REQUEST" | "$0" app ${side} absent logs web`;
    const result = await runCommand("/bin/sh", ["-c", line, ours], { env });
    match(result.stdout, output);
    deepEqual([result.code, result.stderr.includes("node:process")], [code, false]);
  }
  await Deno.remove(directory, { recursive: true });
});

testOurs(
  "e2e: an agent starts without node:module, which loads 50 other modules",
  (ours) =>
    withAgents(async (start) => {
      const directory = await Deno.makeTempDir();
      const agent = await start({
        binary: ours,
        name: "lean",
        host: "127.0.71.7",
        args: ["-encrypt=AAAAAAAAAAAAAAAAAAAAAA==", `-snapshot=${directory}/snapshot`, "-event-handler=true"],
        env: { DENO_LOG_LAZY_LOAD: "1", JOURNAL_STREAM: "1:1" },
      });
      await agent.signal("SIGTERM");
      ok(!agent.output.includes("node:module"), agent.output);
      await Deno.remove(directory, { recursive: true });
    }),
);

testOurs(
  "e2e: an agent adds syslog priorities to its lines only if JOURNAL_STREAM is its own output",
  async (ours) => {
    for (const [fd, expected] of [[1, /^<3>==> Unknown profile/], [2, /^==> Unknown profile/]] as const) {
      const script = `JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/${fd}) ${ours} agent -profile=moon`;
      match((await runCommand("/bin/bash", ["-c", script])).stdout, expected);
    }
  },
);

testOurs(
  "e2e: if its output pipe is closed, a command exits with 141, as after SIGPIPE",
  async (ours) => {
    const script = (command: string) => `exec 4> >(:); wait $!; ${command} >&4; echo $?`;
    for (const command of [`${ours} version`, `${ours} members`, `${ours} agent -h 2>&4`, `${ours} keygen`]) {
      const { stdout } = await runCommand("/bin/bash", ["-c", script(command)]);
      equal(stdout, "141\n", command);
    }
  },
);

testOurs(
  "e2e: a command resolves the host name of its agent, and reports an unknown one",
  async (ours) => {
    const free = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const { port } = free.addr;
    free.close();
    const agent = new Deno.Command(ours, {
      args: ["agent", "-node=named", "-bind=127.0.71.4", `-rpc-addr=127.0.0.1:${port}`],
      clearEnv: true,
      stdin: "null",
      stdout: "null",
      stderr: "null",
    }).spawn();
    try {
      await eventually("it is found", PATIENCE_MS, async () => {
        const { code, stdout } = await runCommand(ours, ["members", `-rpc-addr=localhost:${port}`]);
        return code === 0 && stdout.startsWith("named  127.0.71.4:7946  alive");
      });
    } finally {
      agent.kill("SIGKILL");
      await agent.status;
    }
    const unknown = await runCommand(ours, ["members", "-rpc-addr=nowhere.invalid:7373"]);
    equal(unknown.code, 1);
    match(unknown.stdout, /lookup nowhere\.invalid: (no such host|Temporary failure in name resolution)\n$/);
  },
);

testOurs("e2e: no command leaves files in a temporary directory", async (ours) => {
  const directory = await Deno.makeTempDir();
  for (const args of [["version"], ["keygen"], ["members"], ["agent", "-h"], []]) {
    await runCommand(ours, args, { cwd: directory, env: { TMPDIR: directory } });
  }
  deepEqual([...Deno.readDirSync(directory)].map((entry) => entry.name), []);
  await Deno.remove(directory);
});

testOurs(
  "e2e: an agent that cannot start prints the cause in one line and exits with 1",
  (ours) =>
    withAgents(async (start) => {
      await start({ binary: ours, name: "first", host: "127.0.71.1" });
      const cases: [string[], RegExp][] = [
        [
          ["-bind=127.0.71.1"],
          /==> Failed to start the Serf agent: .*address already in use\n==> .* change -bind\n$/,
        ],
        [
          ["-bind=127.0.71.2", "-rpc-addr=127.0.71.1:7373"],
          /==> Error starting RPC listener: .*address already in use\n==> .* change -rpc-addr\n$/,
        ],
        [
          ["-bind=127.0.71.2", "-http-addr=127.0.71.1:7373"],
          /==> Error starting HTTP listener: listen tcp 127\.0\.71\.1:7373: bind: address already in use\n==> .* change -http-addr\n$/,
        ],
        [
          ["-bind=127.0.71.2", "-http-addr=localhost"],
          /==> Error starting HTTP listener: listen tcp: address localhost: missing port in address\n$/,
        ],
        [["-bind=256.0.0.1"], /==> .*256\.0\.0\.1.*\n$/],
        [
          ["-bind=203.0.113.77"],
          /==> Failed to start the Serf agent: .*cannot assign requested address\n==> .* -advertise instead of -bind\n$/,
        ],
        [["-encrypt=zzz"], /==> Invalid encryption key: illegal base64 data at input byte [0-9]+\n$/],
        [
          ["-bind=127.0.71.3", "-encrypt=AAAA"],
          /==> Failed to start the Serf agent: .*key size must be 16, 24 or 32 bytes\n$/,
        ],
        [
          ["-config-file=/nowhere.json"],
          /==> Error reading '\/nowhere\.json': open \/nowhere\.json: no such file or directory\n$/,
        ],

        [["-profile=moon"], /==> Unknown profile: moon\n$/],
        [["-protocol=1"], /Protocol version '1' too low\. Must be in range: \[2, 5\]\n$/],
        [["-keyring-file=/nowhere"], /==> Failed to setup the Serf agent: .*no such file or directory\n$/],
      ];
      for (const [args, expected] of cases) {
        const result = await runCommand(ours, ["agent", "-node=x", "-rpc-addr=127.0.71.9:7373", ...args]);
        equal(result.code, 1, `${args}: ${result.stdout}${result.stderr}`);
        match(result.stdout, expected, `${args}`);
        equal(result.stderr, "", `${args}`);
      }
    }),
);

testOurs(
  "e2e: an agent leaves gracefully and exits with 0 on SIGINT, and exits with 1 on SIGTERM",
  (ours) =>
    withAgents(async (start) => {
      const polite = await start({ binary: ours, name: "polite", host: "127.0.71.11" });
      equal(await polite.signal("SIGINT"), 0);
      match(polite.output, /==> Caught signal: interrupt\n==> Gracefully shutting down agent\.\.\.\n/);
      const curt = await start({ binary: ours, name: "curt", host: "127.0.71.12" });
      equal(await curt.signal("SIGTERM"), 1);
      match(curt.output, /==> Caught signal: terminated\n/);
    }),
);

testOurs("e2e: a SIGHUP during startup does not kill the agent", async (ours) => {
  const agent = new RunningChild(ours, ["agent", "-bind=127.0.71.13", "-rpc-addr=127.0.71.13:7373"], "/tmp");
  // The first line appears long before the agent runs.
  ok(await agent.until("Starting Serf agent..."));
  agent.signal("SIGHUP");
  ok(await agent.until("Reloading configuration..."), `${agent.stdout}${agent.stderr}`);
  agent.signal("SIGTERM");
  equal(await agent.ended(), 1);
});

testOurs("e2e: agents join over IPv6", (ours) =>
  withAgents(async (start) => {
    const shared = { binary: ours, host: "[::1]" };
    const agent = await RunningAgent.start({
      ...shared,
      name: "six",
      args: ["-bind=[::1]:17946", "-rpc-addr=127.0.71.21:7373"],
    });
    try {
      await start({
        binary: ours,
        name: "seven",
        host: "127.0.71.22",
        args: ["-bind=[::1]:17947", "-join=[::1]:17946"],
      });
      const result = await runCommand(ours, ["members", "-rpc-addr=127.0.71.21:7373"]);
      match(result.stdout, /\[::1\]:17946 {2}alive/);
      match(result.stdout, /\[::1\]:17947 {2}alive/);
    } finally {
      await agent.kill();
    }
  }));

testOurs("e2e: `serf members | head -1` ends without an error message", async (ours) => {
  const result = await runCommand("/bin/sh", [
    "-c",
    `"${ours}" agent -h 2>&1 | head -1; "${ours}" version | head -1`,
  ]);
  equal(result.stderr, "");
  ok(result.stdout.startsWith("Usage: serf agent [options]\n"));
});

testOurs(
  "e2e: any user can run the program in any directory, without permission prompts",
  async (ours) => {
    const directory = await Deno.makeTempDir();
    try {
      await Deno.chmod(directory, 0o755);
      await Deno.copyFile(ours, `${directory}/serf`);
      await Deno.chmod(`${directory}/serf`, 0o755);
      // Deno asks for permissions on a terminal only. The program `script` provides a terminal.
      const agent = `'${directory}/serf' agent -node=x -bind=127.0.71.31 -rpc-addr=127.0.71.31:7373`;
      const user = Deno.uid() === 0 ? ["--reuid=65534", "--regid=65534", "--clear-groups"] : [];
      const terminal = new RunningChild("/usr/bin/setpriv", [
        ...user,
        "/usr/bin/script",
        "-qefc",
        `exec ${agent}`,
        "/dev/null",
      ], "/");
      await terminal.until("EventMemberJoin: x 127.0.71.31");
      await runCommand(ours, ["leave", "-rpc-addr=127.0.71.31:7373"]);
      const code = await terminal.ended();
      const text = terminal.stdout;
      equal(code, 0, text);
      match(text, /Serf agent running!/);
      equal(/permission|allow\?|\[y\/n/i.test(text), false, text);
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
);
