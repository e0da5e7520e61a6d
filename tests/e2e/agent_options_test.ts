/** Options that need real processes: a command that finds the cluster, and failed members with tags. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { equal, ok } from "../support/assert.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const IGNORED = OURS === undefined || !CAN_SANDBOX;

/** Starts an agent with its own loopback address. Its process ID is in the file `NAME.pid`. */
function start(sandbox: Sandbox, name: string, host: number, config: unknown) {
  const address = `127.0.0.${host}`;
  return sandbox.run(`
    echo '${JSON.stringify(config)}' > ${name}.json
    echo $$ > ${name}.pid
    exec serf agent -node=${name} -bind=${address} -rpc-addr=${address}:7373 -config-file=${name}.json`);
}

async function output(sandbox: Sandbox, commands: string): Promise<string> {
  const child = sandbox.run(commands);
  await child.ended();
  return child.stdout;
}

Deno.test({
  name: "e2e: join_command is retried until the join succeeds, and is stopped when the agent exits",
  ignore: IGNORED,
  fn: async () => {
    await using sandbox = await Sandbox.create(OURS!);
    const one = start(sandbox, "one", 1, {});
    ok(await one.until("Log data will now stream in"), one.stdout);
    const two = start(sandbox, "two", 2, {
      join_command: "if test -e hang; then exec sleep 4321; fi; cat peers --",
      retry_interval: "1s",
    });
    ok(await two.until("Join failed: join_command printed no address, retrying in 1s"), two.stdout);
    ok(two.stdout.includes("failed: exit status 1: cat: "), two.stdout);
    await output(sandbox, "printf '# peers\\r\\n127.0.0.1\\r\\n' > new; mv new peers");
    ok(await two.until("EventMemberJoin: one 127.0.0.1"), two.stdout);

    await output(sandbox, "touch hang; kill -KILL $(cat one.pid)");
    const isHanging = async () => (await output(sandbox, "pgrep -fx 'sleep 4321' || true")) !== "";
    await eventually("the isolated agent runs the command again", PATIENCE_MS, isHanging);
    await output(sandbox, "kill -TERM $(cat two.pid)");
    await two.ended();
    await eventually("the command has ended", PATIENCE_MS, async () => !await isHanging());
  },
});

Deno.test({
  name: "e2e: reconnect_timeout_by_tag removes a failed pod from the list, and keeps a failed machine",
  ignore: IGNORED,
  fn: async () => {
    await using sandbox = await Sandbox.create(OURS!);
    const one = start(sandbox, "one", 1, { reconnect_timeout_by_tag: { "role=pod": "1s" } });
    ok(await one.until("Log data will now stream in"), one.stdout);
    for (const [index, role] of ["pod", "machine"].entries()) {
      start(sandbox, role, 2 + index, { tags: { role }, retry_join: ["127.0.0.1"] });
      ok(await one.until(`EventMemberJoin: ${role} `), one.stdout);
    }
    await output(sandbox, "kill -KILL $(cat pod.pid machine.pid)");
    ok(await one.until("EventMemberReap: pod"), one.stdout);
    const members = await output(sandbox, "serf members -rpc-addr=127.0.0.1:7373");
    equal(/^pod /m.test(members), false, members);
    ok(/^machine .* failed /m.test(members), members);
  },
});
