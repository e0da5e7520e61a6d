/** `join_command` with real processes and virtual time. */
import { deepEqual, equal, match, rejects } from "../../../support/assert.ts";
import { JoinCommand } from "../../../../lib/daemon/join/join_command.ts";
import { runScript } from "../../../../lib/platform/process/deno_process.ts";
import type { ScriptOptions } from "../../../../lib/platform/platform.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../../support/recording_logger.ts";
import { eventually, PATIENCE_MS } from "../../../lab/agents.ts";

/** Creates a command. Its processes have ended when a promise of `addresses()` settles. */
function joinCommand(text: string) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const world = { runs: 0, hasPrinted: false };
  const platform = {
    clock,
    runScript: (script: string, options: ScriptOptions) => {
      world.runs++;
      const onOutput = (chunk: Uint8Array) => {
        world.hasPrinted = true;
        options.onOutput(chunk);
      };
      return runScript(script, { ...options, onOutput });
    },
  };
  return { command: new JoinCommand(text, platform, logger), clock, logger, world };
}

function testShell(name: string, fn: () => Promise<void>): void {
  Deno.test({ name, ignore: Deno.build.os === "windows", fn });
}

const NONE = /^Error: join_command printed no address$/;

testShell(
  "JoinCommand reads one address per line, in the formats that retry_join accepts",
  async () => {
    const text =
      "10.0.0.1\\r\\n\\r\\n# comment\\n  web1:7000 # rack 2\\n[::1]:7946\\nfd00::1\\nmy node/10.0.0.2\\n";
    const { command, logger } = joinCommand(`printf '${text}_serf._tcp.example.com\\n10.0.0.1\\nweb2'`);
    deepEqual(await command.addresses(), [
      "10.0.0.1",
      "web1:7000",
      "[::1]:7946",
      "fd00::1",
      "my node/10.0.0.2",
      "_serf._tcp.example.com",
      "web2",
    ]);
    deepEqual(logger.lines, []);
  },
);

testShell(
  "JoinCommand logs a line that is not an address only once, and redacts the command's arguments",
  async () => {
    const { command, logger, world } = joinCommand(
      `printf '%s\\n' 'no: s3cret' '{"ip":' http://10.0.0.1/ 10.0.0.1:x /10.0.0.1 10.0.0.2; : --token=s3cret`,
    );
    deepEqual(await command.addresses(), ["10.0.0.2"]);
    const count = logger.lines.length;
    deepEqual(await command.addresses(), ["10.0.0.2"]);
    equal(logger.lines.length, count);
    equal(world.runs, 2);
    match(
      logger.lines[0]!,
      /agent: join_command 'printf' printed a line that is not an address: no: \.\.\.$/,
    );
    equal(logger.lines.some((line) => line.includes("s3cret")), false);
  },
);

testShell(
  "JoinCommand uses the addresses of a command that fails, and logs its exit code and its last error",
  async () => {
    const { command, logger } = joinCommand(
      "echo 10.0.0.1; echo first >&2; echo den'ied': s3cret >&2; exit 3",
    );
    deepEqual(await command.addresses(), ["10.0.0.1"]);
    deepEqual(logger.lines, ["WARN agent: join_command 'echo' failed: exit status 3: denied: ..."]);
  },
);

testShell(
  "JoinCommand does not mistake a failed command's error message for host names, even if it is not in English",
  async () => {
    const { command } = joinCommand("printf '%s\\n' 'verbindung abgelehnt' alpha 'web1 10.0.0.1'; exit 1");
    deepEqual(await command.addresses(), ["alpha", "web1", "10.0.0.1"]);
  },
);

testShell("JoinCommand fails if there is no address", async () => {
  await rejects(joinCommand("true").command.addresses(), NONE);
  const missing = joinCommand("/nowhere/peers --token=s3cret");
  await rejects(missing.command.addresses(), NONE);
  match(
    missing.logger.lines[0]!,
    /join_command '\/nowhere\/peers' failed: exit status 127: .*(?:not found|No such file or directory)/,
  );
});

testShell("JoinCommand logs the error of a command that prints no address and exits with 0", async () => {
  const { command, logger } = joinCommand("echo 'no dns' >&2");
  await rejects(command.addresses(), NONE);
  deepEqual(logger.lines, ["WARN agent: join_command 'echo' printed no address: no dns"]);
});

testShell(
  "JoinCommand stops a command after 30 s, and uses the complete lines that it has printed",
  async () => {
    const { command, clock, logger, world } = joinCommand("printf '10.0.0.1\\n10.0.0.'; sleep 1000");
    const [first, second] = [command.addresses(), command.addresses()];
    await eventually("the command prints", PATIENCE_MS, () => Promise.resolve(world.hasPrinted));
    clock.runFor(30_000);
    deepEqual([await first, await second], [["10.0.0.1"], ["10.0.0.1"]]);
    equal(world.runs, 1, "joins at the same time share one run");
    deepEqual(logger.lines, ["WARN agent: join_command 'printf' failed: timed out after 30s"]);
    equal(clock.armedCount, 0);
  },
);

testShell("JoinCommand stops a command that prints endlessly, and uses the first 256 addresses", async () => {
  const { command, logger } = joinCommand("seq -f 10.0.0.%.0f 100000000");
  const addresses = await command.addresses();
  deepEqual([addresses.length, addresses.at(-1)], [256, "10.0.0.256"]);
  match(logger.lines[0]!, /join_command 'seq' printed \d+ addresses: only the first 256 are used$/);
  deepEqual(logger.lines.slice(1), [
    "WARN agent: join_command 'seq' failed: stopped after 65536 bytes of output",
  ]);
});

testShell("JoinCommand uses the first 256 addresses of an endless line", async () => {
  const addresses = await joinCommand("seq -s , -f web%.0f 100000000").command.addresses();
  deepEqual([addresses.length, addresses.at(-1)], [256, "web256"]);
});

/** Runs a command that prints `output`. @returns its addresses, and the number of log lines. */
async function printing(output: string): Promise<[addresses: readonly string[], logged: number]> {
  const logger = new RecordingLogger();
  const runScript = (_: string, { onOutput }: ScriptOptions) => {
    onOutput(new TextEncoder().encode(output));
    return Promise.resolve({ failure: undefined, inputFailure: undefined });
  };
  const command = new JoinCommand("peers", { clock: new SimClock(), runScript }, logger);
  return [await command.addresses().catch(() => []), logger.lines.length];
}

Deno.test("JoinCommand reads addresses from common output formats, such as JSON, YAML and comma-separated lists", async () => {
  for (
    const output of [
      "10.0.0.1 10.0.0.2",
      "10.0.0.1\tNone\t10.0.0.2\nNone\n",
      "10.0.0.1,10.0.0.2,",
      "10.0.0.1; 10.0.0.2",
      '"10.0.0.1"\nnull\n"10.0.0.2"\n',
      '["10.0.0.1","10.0.0.2"]',
      '[\r\n  [\r\n    "10.0.0.1"\r\n  ],\r\n  [null],\r\n  ["10.0.0.2"]\r\n]\r\n',
      "['10.0.0.1', None, '10.0.0.2']",
      "[10.0.0.1 <nil> 10.0.0.2]",
      "---\n- 10.0.0.1\n- 10.0.0.2\n",
      "10.0.0.1/32 10.0.0.2/24",
      "10.0.0.1\n<none>\nN/A\nnull:7946\n10.0.0.2/32",
    ]
  ) deepEqual(await printing(output), [["10.0.0.1", "10.0.0.2"], 0], output);
  const lists = [
    ["alpha", "beta", "nullable", "none.example.com"],
    ["error-pages", "timeout.example.com", "reset1"],
    ["[fd00::1]:7946", "fd00::2", "[::1]"],
    ["a/10.0.0.1", "b/[::1]:7946"],
    ["10.0.0.1", "b/10.0.0.2"],
  ];
  for (const list of lists) {
    for (const output of [list.join(" "), JSON.stringify(list)]) deepEqual(await printing(output), [list, 0]);
  }
  deepEqual(await printing("fd00::1/128,fd00::2/64"), [["fd00::1", "fd00::2"], 0]);
});

Deno.test("JoinCommand does not mistake error messages or network ranges for addresses", async () => {
  for (
    const output of [
      "No resources found",
      "no peers",
      "Error: 10.0.0.9 refused",
      "cannot connect to 10.0.0.9",
      '{"ip": "10.0.0.1"}',
      "10.0.0.0/24",
      "10.0.0.1/33",
      "404",
      "connection refused",
      "Connection Refused",
      "connection timed out",
      "dial tcp 10.0.0.9:443 connection reset by peer",
      "context deadline exceeded",
      "Unauthorized",
      '"token expired"',
      "ERROR",
    ]
  ) deepEqual(await printing(output), [[], 1], output);
});

testShell("JoinCommand.stop() kills the command, and nothing is joined or logged any more", async () => {
  const { command, clock, logger } = joinCommand("echo 10.0.0.1; sleep 1000");
  const joining = command.addresses();
  command.stop();
  await rejects(joining, /was stopped/);
  deepEqual([logger.lines, clock.armedCount], [[], 0]);
});

Deno.test("JoinCommand gives up after 40 s if the system cannot kill a command, and does not start it again", async () => {
  const clock = new SimClock();
  let runs = 0;
  const runScript = () => {
    runs++;
    return new Promise<never>(() => {});
  };
  const command = new JoinCommand("cat /nfs/peers", { clock, runScript }, new RecordingLogger());
  for (let call = 0; call < 2; call++) {
    const joining = rejects(command.addresses(), /^Error: join_command has not exited$/);
    clock.runFor(40_000);
    await joining;
  }
  deepEqual([runs, clock.armedCount], [1, 0]);
});
