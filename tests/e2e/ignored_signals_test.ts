/** Commands that start with ignored signals, as under `nohup` or in a script's background job. CI runs this on both runtimes. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { isScript, testOurs } from "../lab/binaries.ts";
import { signalsIn } from "../support/process_facts.ts";
import { RunningChild } from "../support/running_child.ts";

/** Starts `command` with the signals in `ignored`, such as "HUP INT", and kills it after `use`. */
async function withIgnored(
  ignored: string,
  command: readonly string[],
  use: (child: RunningChild) => Promise<void>,
): Promise<void> {
  const child = new RunningChild("/bin/sh", ["-c", `trap '' ${ignored}; exec "$@"`, "sh", ...command], "/");
  try {
    await use(child);
  } finally {
    await child.kill();
  }
}

function signalsOf({ pid }: RunningChild, field: "SigIgn" | "SigCgt"): string[] {
  return signalsIn(Deno.readTextFileSync(`/proc/${pid}/status`), field);
}

testOurs(
  "e2e: monitor, query and ui keep ignoring signals, except SIGINT, which they handle",
  (ours) =>
    withAgents(async (start) => {
      // The handler ends with the agent.
      const handler = "-event-handler=query:wait=while kill -0 $PPID; do sleep 0.1; done";
      const { rpc } = await start({ binary: ours, name: "one", host: "127.0.131.1", args: [handler] });
      const cases: [args: string[], firstText: string, code: number][] = [
        [["monitor"], "[INFO]", 0],
        [["query", "-timeout=1h", "wait"], "Ack from", 1],
        [["ui"], "Dashboard:", 0],
      ];
      for (const [[name, ...args], firstText, code] of cases) {
        await withIgnored("HUP INT QUIT TERM", [ours, name, `-rpc-addr=${rpc}`, ...args], async (child) => {
          ok(await child.until(firstText), child.stdout + child.stderr);
          deepEqual(signalsOf(child, "SigIgn"), ["SIGHUP", "SIGQUIT", "SIGTERM"], name);
          for (const signal of ["SIGHUP", "SIGQUIT", "SIGTERM", "SIGINT"] as const) child.signal(signal);
          equal(await child.ended(), code, name);
        });
      }
    }),
);

testOurs("e2e: a signal that was not ignored still kills a command", (ours) =>
  withAgents(async (start) => {
    const { rpc } = await start({ binary: ours, name: "one", host: "127.0.131.2" });
    for (const [ignored, signal, code] of [["HUP", "SIGTERM", 143], ["INT QUIT", "SIGHUP", 129]] as const) {
      await withIgnored(ignored, [ours, "monitor", `-rpc-addr=${rpc}`], async (child) => {
        ok(await child.until("[INFO]"));
        child.signal(signal);
        equal(await child.ended(), code);
      });
    }
  }));

testOurs(
  "e2e: a command without a signal listener keeps ignoring signals",
  (ours) =>
    withAgents(async (start) => {
      const { rpc } = await start({ binary: ours, name: "one", host: "127.0.131.3" });
      // The command runs until its standard input is closed.
      const script = `trap '' HUP INT TERM; echo; exec "$0" event -rpc-addr=${rpc} -payload-file=- late`;
      await using child = new Deno.Command("/bin/sh", {
        args: ["-c", script, ours],
        stdin: "piped",
        stdout: "piped",
      }).spawn();
      const output = child.stdout.getReader();
      try {
        await output.read();
        if (isScript(ours)) {
          await eventually(
            "`deno run` adds its own listener",
            PATIENCE_MS,
            () => signalsIn(Deno.readTextFileSync(`/proc/${child.pid}/status`), "SigCgt").includes("SIGUSR1"),
          );
        }
        for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const) child.kill(signal);
      } finally {
        await child.stdin.close();
        while (!(await output.read()).done);
      }
      equal((await child.status).code, 0);
    }),
);

testOurs("e2e: the children of a command inherit its ignored signals", (ours) => {
  const handler = "-event-handler=grep SigIgn /proc/self/status";
  return withIgnored("HUP TERM", [ours, "handlers", "test", "-run", handler, "user:x"], async (child) => {
    equal(await child.ended(), 0);
    deepEqual(signalsIn(child.stdout.match(/SigIgn:.*/)![0], "SigIgn"), ["SIGHUP", "SIGTERM"]);
  });
});

testOurs("e2e: an agent handles signals that were ignored, and its handlers do not ignore them", (ours) => {
  const rpc = "-rpc-addr=127.0.131.4:7373";
  const handler = "-event-handler=query:mask=grep SigIgn /proc/self/status";
  return withIgnored("HUP INT TERM", [ours, "agent", "-bind=127.0.131.4", rpc, handler], async (agent) => {
    ok(await agent.until("Serf agent running!"));
    const { stdout } = await runCommand(ours, ["query", rpc, "-timeout=1h", "mask"]);
    deepEqual(signalsIn(stdout.match(/SigIgn:.*/)![0], "SigIgn"), []);
    agent.signal("SIGHUP");
    ok(await agent.until("Reloading configuration..."));
    agent.signal("SIGTERM");
    equal(await agent.ended(), 1);
  });
});

testOurs("e2e: handlers and command checks work if the agent's parent ignores SIGCHLD", async (ours) => {
  const [rpc, config] = ["-rpc-addr=127.0.131.5:7373", await Deno.makeTempFile()];
  const checks = [0, 3].map((code) => ({
    tags: { [`exit${code}`]: "" },
    command: `exit ${code}`,
    timeout: "1m",
  }));
  await Deno.writeTextFile(config, JSON.stringify({ checks, event_handlers: ["query:ask=echo answer"] }));
  // dash's `trap` cannot ignore this signal.
  const args = [
    "--ignore-signal=CHLD,HUP",
    ours,
    "agent",
    "-bind=127.0.131.5",
    rpc,
    `-config-file=${config}`,
  ];
  const agent = new RunningChild("/usr/bin/env", args, "/");
  try {
    ok(await agent.until("The check 'exit3' fails"));
    match(agent.stdout, /The check 'exit3' fails: exit status 3/);
    ok(await agent.until("The check 'exit0' passes"));
    match((await runCommand(ours, ["query", rpc, "-timeout=1h", "ask"])).stdout, /Response from .*: answer/);
    // Deno sometimes installs a handler by itself, and then only the first command fails.
    ok(!agent.stdout.includes("No child processes"), agent.stdout);
  } finally {
    await agent.kill();
    await Deno.remove(config);
  }
});
