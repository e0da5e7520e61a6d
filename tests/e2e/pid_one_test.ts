/** Commands that run as PID 1, as in a container without `--init`. CI runs this on both runtimes, and on the static file. */
import { withAgents } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { needing } from "../support/capabilities.ts";
import { CAN_MOUNT } from "../support/namespaces.ts";
import { signalsIn } from "../support/process_facts.ts";
import { RunningChild } from "../support/running_child.ts";

const NEEDS = [
  { name: "$SERF_BINARY", isPresent: () => OURS !== undefined },
  { name: "namespaces", isPresent: () => CAN_MOUNT },
];
const SHELL_CODES = { SIGHUP: 129, SIGINT: 130, SIGQUIT: 131, SIGTERM: 143 } as const;
const SIGNALS = Object.keys(SHELL_CODES) as (keyof typeof SHELL_CODES)[];

/** `unshare` passes the exit code on. If a signal killed the command, `unshare` would report 128 + N too. */
class PidOne extends RunningChild {
  /** @param ignored the signals that the command ignores from its start. */
  constructor(args: readonly string[], ignored: readonly string[] = []) {
    const dispositions = ["--default-signal", ...ignored.map((signal) => `--ignore-signal=${signal}`)];
    const namespace = ["--pid", "--fork", "--kill-child", "--mount-proc"];
    super("/usr/bin/unshare", [...namespace, "/usr/bin/env", ...dispositions, OURS!, ...args], "/");
  }

  get commandPid(): number {
    return Number(Deno.readTextFileSync(`/proc/${this.pid}/task/${this.pid}/children`));
  }

  endBy(signal: Deno.Signal): Promise<number> {
    Deno.kill(this.commandPid, signal);
    return this.ended();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

Deno.test(
  needing(NEEDS, "e2e: as PID 1, a command that waits for the agent exits on each signal"),
  async () => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const rpc = `-rpc-addr=127.0.0.1:${listener.addr.port}`;
    for (const args of [["members", rpc], ["join", rpc, "127.0.0.1"]]) {
      for (const signal of SIGNALS) {
        await using command = new PidOne(args);
        using _silentAgent = await listener.accept();
        equal(await command.endBy(signal), SHELL_CODES[signal], `${args[0]} ${signal}`);
        equal(command.stdout + command.stderr, "");
      }
    }
  },
);

Deno.test(
  needing(NEEDS, "e2e: as PID 1, monitor and query handle SIGINT, and exit on other signals"),
  () =>
    withAgents(async (start) => {
      // The handler ends with the agent.
      const handler = "-event-handler=query:wait=while kill -0 $PPID; do sleep 0.1; done";
      const { rpc } = await start({ binary: OURS!, name: "one", host: "127.0.132.1", args: [handler] });
      const cases: [args: string[], firstText: string, interruptCode: number][] = [
        [["monitor"], "[INFO]", 0],
        [["query", "-timeout=1h", "wait"], "Ack from", 1],
      ];
      for (const [[name, ...args], firstText, interruptCode] of cases) {
        for (const signal of SIGNALS) {
          await using command = new PidOne([name, `-rpc-addr=${rpc}`, ...args]);
          ok(await command.until(firstText), command.stdout + command.stderr);
          const expected = signal === "SIGINT" ? interruptCode : SHELL_CODES[signal];
          equal(await command.endBy(signal), expected, `${name} ${signal}`);
        }
      }

      await using monitor = new PidOne(["monitor", `-rpc-addr=${rpc}`], ["HUP", "QUIT"]);
      ok(await monitor.until("[INFO]"));
      const status = await Deno.readTextFile(`/proc/${monitor.commandPid}/status`);
      deepEqual(signalsIn(status, "SigIgn"), ["SIGHUP", "SIGQUIT"]);
      for (const signal of ["SIGHUP", "SIGQUIT"] as const) Deno.kill(monitor.commandPid, signal);
      equal(await monitor.endBy("SIGTERM"), 143);
    }),
);

Deno.test(needing(NEEDS, "e2e: as PID 1, the agent handles its signals, and exits on SIGQUIT"), async () => {
  for (const [signal, code] of [["SIGINT", 0], ["SIGTERM", 1], ["SIGQUIT", 131]] as const) {
    await using agent = new PidOne(["agent", "-bind=127.0.132.2", "-rpc-addr=127.0.132.2:7373"]);
    ok(await agent.until("Log data will now stream in"), agent.stdout + agent.stderr);
    Deno.kill(agent.commandPid, "SIGHUP");
    ok(await agent.until("Reloading configuration..."));
    equal(await agent.endBy(signal), code, signal);
    if (signal === "SIGINT") match(agent.stdout, /Gracefully shutting down/);
  }
});

Deno.test(needing(NEEDS, "e2e: a command that is not PID 1 gets no listener for SIGQUIT"), async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const command = new RunningChild(OURS!, ["members", `-rpc-addr=127.0.0.1:${listener.addr.port}`], "/");
  using _silentAgent = await listener.accept();
  const status = await Deno.readTextFile(`/proc/${command.pid}/status`);
  await command.kill();
  ok(!signalsIn(status, "SigCgt").includes("SIGQUIT"));
});
