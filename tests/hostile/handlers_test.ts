/** Faulty scripts, and a host without a shell. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { commandAt, eventually, membersOf, runCommand, sleep, withAgents } from "../lab/agents.ts";
import { OURS, testOurs, THEIRS } from "../lab/binaries.ts";
import { Forger } from "../support/forger.ts";
import { CAN_MOUNT } from "../support/namespaces.ts";

const NET = "127.0.104";
const PATH = "/usr/local/bin:/usr/bin:/bin";

/** The flag for a file with this handler. As text, a handler that hangs at a member event would block the others. */
async function asObject(handler: object): Promise<string> {
  const file = await Deno.makeTempFile({ suffix: ".json" });
  addEventListener("unload", () => Deno.removeSync(file));
  await Deno.writeTextFile(file, JSON.stringify({ event_handlers: [handler] }));
  return `-config-file=${file}`;
}

Deno.test({
  name: "handlers: without a usable shell, both agents log an error and continue",
  ignore: OURS === undefined || THEIRS === undefined || !CAN_MOUNT,
  fn: async () => {
    const shell = await Deno.realPath("/bin/sh");
    await Promise.all([THEIRS!, OURS!].map(async (binary, index) => {
      const host = `${NET}.${31 + index}`;
      const agent = `exec "$0" agent -node=a -bind=${host} -rpc-addr=${host}:7373 -event-handler=x`;
      const bash = await Deno.realPath("/bin/bash");
      const hidden = ["-m", bash, "-c", `mount --bind /dev/null ${shell} && ${agent}`, binary];
      const { stdout, code } = await runCommand("/usr/bin/unshare", hidden, {
        env: { PATH },
        timeoutMs: 5_000,
      });
      equal(code, 137, `it ran until it was killed: ${stdout}`);
      match(stdout, /\[ERR\] agent: Error invoking script 'x': fork\/exec \/bin\/sh: permission denied\n/);
    }));
  },
});

testOurs(
  "handlers: scripts that hang, print too much, crash or ignore their input do not block others",
  async (ours) => {
    await withAgents(async (start) => {
      const a = await start({
        binary: ours,
        name: "a",
        host: `${NET}.41`,
        args: [
          "-profile=local",
          "-log-level=debug",
          await asObject({ command: "sleep 1000" }),
          "-event-handler=member-join=exec yes",
          "-event-handler=user=exec <&-; exit 0",
          "-event-handler=user=kill -SEGV $$",
          "-event-handler=user=echo still here",
          "-event-handler=user=/nonexistent/handler",
        ],
        env: { PATH },
      });
      await eventually(
        "the first handlers are slow",
        10_000,
        () => a.output.includes("slow, execution exceeding 1s"),
      );
      const b = await start({
        binary: ours,
        name: "b",
        host: `${NET}.42`,
        args: ["-profile=local", `-join=${NET}.41`],
      });
      const began = performance.now();
      for (let i = 0; i < 20; i++) equal((await membersOf(ours, a.rpc)).length, 2);
      ok(performance.now() - began < 20_000, "it answers");
      await commandAt(ours, b, "event", "-coalesce=false", "e", "x".repeat(300));
      await eventually("the others run", 10_000, () => a.output.includes("script output: still here\n"));
      await eventually("deaths are reported", 10_000, () => {
        return a.output.includes("Error invoking script 'kill -SEGV $$': signal: segmentation fault") &&
          a.output.includes("Error invoking script '/nonexistent/handler': exit status 127");
      });
      await sleep(5_000);
      deepEqual((await membersOf(ours, b.rpc)).map(({ status }) => status), ["alive", "alive"]);
      ok(!b.output.includes("EventMemberFailed"), b.output);
      // Each script is the leader of a process group.
      for (const pid of await childrenOf(a.pid)) Deno.kill(-pid, "SIGKILL");
    });
  },
);

/** Sends gossip about members that do not exist. Each adds a line of about 500 bytes to the input of handlers. */
async function announce(host: string, count: number): Promise<void> {
  const forger = new Forger(host);
  const tags = new Map([["role", "ghost"], ["text", "x".repeat(460)]]);
  for (let i = 0; i < count; i++) await forger.alive(`ghost-${i}`, tags, Uint8Array.of(127, 0, 104, i));
  forger.close();
}

testOurs(
  "handlers: unread input that is larger than a pipe does not block the agent",
  async (ours) => {
    await withAgents(async (start) => {
      const a = await start({
        binary: ours,
        name: "a",
        host: `${NET}.45`,
        args: [
          "-log-level=debug",
          await asObject({ command: "exec sleep 1000", events: ["member-join"] }),
          "-event-handler=member-join=exit 7",
          "-event-handler=member-join=echo read $(wc -c) bytes",
          "-event-handler=user=echo still here",
          "-event-handler=query:load=echo here too",
        ],
        env: { PATH },
      });
      await eventually(
        "the sleeper is slow",
        10_000,
        () => a.output.includes("slow, execution exceeding 1s"),
      );
      const [sleeper] = await childrenOf(a.pid);
      // The next event starts the script again. The event's input is larger than a pipe, and the script never reads it.
      Deno.kill(sleeper!, "SIGKILL");
      await announce(a.spec.host, 250);
      await eventually("a script that reads gets all input", 20_000, () => {
        return [...a.output.matchAll(/script output: read (\d+) bytes/g)].some(([, count]) =>
          Number(count) > 70_000
        );
      });
      const failures = () => a.output.split("Error invoking script 'exit 7': exit status 7\n").length - 1;
      await eventually("a script that does not read ends", 10_000, () => failures() >= 2);
      await eventually("another sleeps", 10_000, async () => (await childrenOf(a.pid)).length === 1);

      ok((await membersOf(ours, a.rpc)).length > 140);
      await commandAt(ours, a, "event", "-coalesce=false", "e");
      await eventually("events run", 10_000, () => a.output.includes("script output: still here\n"));
      const answer = await commandAt(ours, a, "query", "-timeout=1s", "-format=json", "-node=a", "load");
      deepEqual(JSON.parse(answer).Responses, { a: "here too\n" });
      for (const pid of await childrenOf(a.pid)) Deno.kill(-pid, "SIGKILL");
    });
  },
);

testOurs("handlers: a script does not wait for its background process", async (ours) => {
  await withAgents(async (start) => {
    const script = "sleep 30 & echo started $!";
    const a = await start({
      binary: ours,
      name: "a",
      host: `${NET}.46`,
      args: [`-event-handler=query=${script}`],
      env: { PATH },
    });
    const sleepers = new Set<number>();
    for (let run = 0; run < 2; run++) {
      const answer = await commandAt(ours, a, "query", "-timeout=3s", "-format=json", "q");
      const sleeper = Number(/^started ([0-9]+)\n$/.exec(JSON.parse(answer).Responses.a)?.[1]);
      // Deno.kill() throws if the process has ended.
      Deno.kill(sleeper, "SIGKILL");
      sleepers.add(sleeper);
    }
    equal(sleepers.size, 2);
  });
});

testOurs("handlers: scripts run even if the agent's directory is deleted or inaccessible", async (ours) => {
  const directory = await Deno.makeTempDir();
  // With these capabilities, root can enter any directory. So they are removed.
  const rights = "-dac_override,-dac_read_search";
  const limited = Deno.uid() === 0 ? `setpriv --bounding-set ${rights} --inh-caps ${rights} ` : "";
  const binary = `${directory}/agent`;
  await Deno.writeTextFile(binary, `#!/bin/sh\nPATH=${PATH} exec ${limited}${ours} "$@"\n`, { mode: 0o755 });
  await withAgents(async (start) => {
    const args = ["-log-level=debug", "-event-handler=user=echo in $(pwd)", "-tags-file=tags"];
    const agent = async (name: string, host: string) =>
      await start({ binary, name, host: `${NET}.${host}`, args, env: { PATH } });
    const deleted = await agent("deleted", "47");
    const closed = await agent("closed", "48");
    await Deno.remove(deleted.directory, { recursive: true });
    await Deno.chmod(closed.directory, 0);
    for (const each of [deleted, closed]) {
      await commandAt(ours, each, "event", "-coalesce=false", "e");
      await eventually(`${each.name}: ${each.output}`, 10_000, () => each.output.includes("output: in /\n"));
      // The tags file is still in the agent's own directory, and not in `/`. So it cannot be written.
      const { code, stdout } = await runCommand(ours, ["tags", `-rpc-addr=${each.rpc}`, "-set", "a=b"]);
      equal(code, 1);
      match(stdout, /Failed to write tags file: open tags: (no such file or directory|permission denied)\n/);
    }
    await Deno.chmod(closed.directory, 0o700);
  });
  await Deno.remove(directory, { recursive: true });
});

/** The child processes of an agent. */
async function childrenOf(pid: number): Promise<number[]> {
  const { stdout } = await runCommand("/usr/bin/pgrep", ["-P", String(pid)]);
  return stdout.trim().split("\n").filter((line) => line !== "").map(Number);
}
