/** An agent whose user can start no further thread or process, as at the limit `TasksMax` of systemd. */
import { eventually, PATIENCE_MS, runCommand, type RunningAgent, sleep, withAgents } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";

/** The limit does not apply to root. No account has this number. */
const AS_USER = ["--reuid=54321", "--regid=54321", "--clear-groups"];
/** Deno ends a thread after 10 s without work. */
const IDLE_MS = 12_000;

/** Sets the soft limit of tasks. */
async function limitTasks({ pid }: RunningAgent, limit: number): Promise<void> {
  const args = [...AS_USER, "/usr/bin/prlimit", `--pid=${pid}`, `--nproc=${limit}:`];
  const { code, stderr } = await runCommand("/usr/bin/setpriv", args);
  equal(code, 0, stderr);
}

function testAgent(name: string, host: string, test: (agent: RunningAgent, serf) => Promise<void>): void {
  Deno.test({
    name: `e2e: at its task limit, ${name}`,
    ignore: OURS === undefined || Deno.uid() !== 0,
    fn: async () => {
      const directory = await Deno.makeTempDir();
      try {
        await Deno.chmod(directory, 0o777);
        const binary = `${directory}/as_user`;
        // Another user may be unable to reach the program. With this capability, the limit still applies.
        const rights = "--inh-caps=+dac_override --ambient-caps=+dac_override";
        const script = `#!/bin/sh\nexec /usr/bin/setpriv ${AS_USER.join(" ")} ${rights} '${OURS}' "$@"\n`;
        await Deno.writeTextFile(binary, script, { mode: 0o755 });
        await withAgents(async (start) => {
          const args = ["-snapshot=snapshot", "-tags-file=tags", "-event-handler=user=true"];
          const agent = await start({ binary, name: "limited", host, args, env: { HOME: directory } });
          await test(
            agent,
            (command, ...args) => runCommand(OURS!, [command, `-rpc-addr=${agent.rpc}`, ...args]),
          );
        });
      } finally {
        await Deno.remove(directory, { recursive: true });
      }
    },
  });
}

const logs = (agent: RunningAgent, text: string) =>
  eventually(`the log has ${text}`, PATIENCE_MS, () => agent.output.includes(text));

testAgent(
  "an idle agent answers the doctor, writes its files and its log, and leaves",
  "127.0.186.1",
  async (agent, serf) => {
    await sleep(IDLE_MS);
    await limitTasks(agent, 1);
    await sleep(IDLE_MS);
    const { stdout, stderr } = await serf("doctor");
    equal(stderr, "", stdout);
    equal((await serf("tags", "-set", "a=b")).code, 0);
    match(await Deno.readTextFile(`${agent.directory}/tags`), /"a": ?"b"/);
    equal((await serf("event", "hello")).code, 0);
    await logs(agent, "resource temporarily unavailable");
    equal((await serf("reload")).code, 0);
    equal(await agent.signal("SIGINT"), 0);
  },
);

testAgent(
  "an agent that was paused keeps running, and catches up with its log later",
  "127.0.186.2",
  async (agent, serf) => {
    await sleep(IDLE_MS / 2);
    await limitTasks(agent, 1);
    Deno.kill(agent.pid, "SIGSTOP");
    await sleep(IDLE_MS);
    Deno.kill(agent.pid, "SIGCONT");
    await sleep(IDLE_MS / 2);
    equal((await serf("event", "hello")).code, 0);
    match((await serf("members")).stdout, /alive/);
    await limitTasks(agent, 100);
    await logs(agent, "user-event: hello");
  },
);
