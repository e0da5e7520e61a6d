/** `serf monitor` of both programs with one agent: the same lines, events and exit codes. */
import { equal, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, type RunningAgent, withAgents } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { RunningChild } from "../support/running_child.ts";

/** Waits for the end of a monitor. @returns its log lines and events, sorted, because HashiCorp's order is random. */
async function resultOf(monitor: RunningChild): Promise<string> {
  const code = await monitor.ended();
  const { stdout, stderr } = monitor;
  const events = Array.from(stdout.matchAll(/^Event Info:\n((?:\t.*\n)*)/gm), (match) => {
    return "Event Info:\n" + match[1]!.split("\n").sort().join("\n");
  });
  const lines = stdout.replace(/^Event Info:\n(?:\t.*\n)*/gm, "").split("\n");
  return JSON.stringify({ code, stderr, events: events.sort(), lines: comparable(lines) }, null, 1);
}

/** Waits until all monitors have printed `text`. */
async function allShow(monitors: readonly RunningChild[], text: string): Promise<void> {
  for (const monitor of monitors) ok(await monitor.until(text), monitor.stdout + monitor.stderr);
}

/** Removes the lines about connections of the test's own commands. */
function comparable(lines: string[]): string[] {
  return lines.filter((line) => !line.includes("agent.ipc: Accepted client")).sort();
}

testBoth(
  "parity: monitor prints the same as HashiCorp's, and exits in the same way",
  (ours, theirs) =>
    withAgents(async (start) => {
      const begin = (name: string, host: string, ...args: string[]) =>
        start({ binary: theirs, name, host, args: ["-profile=local", ...args] });
      const agent = await begin("a", "127.0.30.16");
      const other = await begin("b", "127.0.30.17", "-tag=x=1");
      await eventually(
        "the agent has reported its own join",
        PATIENCE_MS,
        () => agent.output.includes("event: member-join"),
      );
      // A monitor subscribes to the events, and then to the log, which begins with earlier lines such as this warning.
      await runCommand(theirs, ["join", `-rpc-addr=${agent.rpc}`, "127.0.30.18"]);
      const watch = (level: string) =>
        [ours, theirs].map((program) =>
          new RunningChild(program, ["monitor", `-rpc-addr=${agent.rpc}`, `-log-level=${level}`], "/")
        );
      const interrupted = watch("info");
      const ended = watch("WARN");
      await allShow([...interrupted, ...ended], "[WARN] agent: error joining");
      await makeEvents(theirs, agent, other);
      // The last event has a log line and two fields, which HashiCorp's monitor prints in random order.
      for (const field of ['"member-update"', '"k":"v"']) await allShow([...interrupted, ...ended], field);
      await allShow(interrupted, "event: member-update");
      for (const monitor of interrupted) monitor.signal("SIGINT");
      const [ownEvents, theirEvents] = await Promise.all(interrupted.map(resultOf));
      for (const event of ["member-join", "member-update", "deploy", "load"]) {
        ok(theirEvents!.includes(event), event);
      }
      equal(ownEvents!, theirEvents!);
      await agent.kill();
      const [ownEnd, theirEnd] = await Promise.all(ended.map(resultOf));
      equal(ownEnd!, theirEnd!);
    }),
);

/** Causes one event of each type that a monitor shows. */
async function makeEvents(theirs: string, agent: RunningAgent, other: RunningAgent): Promise<void> {
  const run = async (...args: string[]) => {
    const { code, stdout } = await runCommand(theirs, args, { env: { SERF_RPC_ADDR: agent.rpc } });
    equal(code, 0, stdout);
  };
  const reported = (text: string) =>
    eventually(`the agent has reported ${text}`, PATIENCE_MS, () => agent.output.includes(text));
  await run("join", other.spec.host);
  await run("event", "deploy", "a\x01\u00e9");
  await run("event", "-coalesce=false", "empty", "");
  await run("query", "-timeout=200ms", "load", "payload");
  await reported("user-event: deploy");
  // A join and an update of the same member within a second would be one event.
  await eventually(
    "the other member is reported",
    PATIENCE_MS,
    () => agent.output.split("event: member-join").length > 2,
  );
  await run("tags", "-set", "k=v");
  await reported("event: member-update");
}
