/** What an operator types before, during and after a rollout. All steps share two agents, and build on each other. */
import { eventually, PATIENCE_MS, runCommand, type RunningAgent } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NETWORK = "127.0.187";
const HANDLER = String.raw`read -r version; echo "fetching $version"
  while [ -e pause ]; do /bin/sleep 0.05; done
  if [ "$version" = bad ]; then printf '\033[31mno such version\n\033[0m\n'; exit 3; fi
  echo "installed $version"`;

class Operator {
  constructor(readonly directory: string, readonly leader: RunningAgent, readonly other: RunningAgent) {}

  /** Types a line into a shell, and expects an exit code. @returns both outputs. */
  async type(line: string, code = 0, agent = this.leader): Promise<string> {
    const result = await runCommand("/bin/sh", this.#shellArgs(`exec 2>&1; ${line}`, agent), {
      cwd: this.directory,
    });
    equal(result.code, code, `${line}\n${result.stdout}`);
    return result.stdout;
  }

  /** Starts a command, and waits until its standard error has a text. */
  async start(line: string, text: string, agent = this.leader): Promise<RunningChild> {
    const child = new RunningChild("/bin/sh", this.#shellArgs(`exec ${line}`, agent), this.directory);
    await eventually(`${line} prints ${text}`, PATIENCE_MS, () => child.stderr.includes(text));
    return child;
  }

  #shellArgs(line: string, { rpc }: RunningAgent): string[] {
    return ["-c", `export PATH=${this.directory}:/usr/bin:/bin USER=alice SERF_RPC_ADDR=${rpc}; ${line}`];
  }
}

Deno.test({
  name: "e2e: an operator starts, watches, inspects and stops rollouts",
  ignore: OURS === undefined,
  fn: (test) =>
    withWebFarm(NETWORK, async (farm) => {
      await Deno.writeTextFile(`${farm.directory}/handler`, `cd ${farm.directory}; ${HANDLER}`);
      const start = (number: number, env: string) =>
        farm.agent(number, {
          tags: { role: "web", env },
          http_addr: `${NETWORK}.${number}:7380`,
          event_handlers: [{ command: `/bin/sh ${farm.directory}/handler`, events: ["user:deploy"] }],
        });
      const operator = new Operator(farm.directory, await start(1, "prod"), await start(2, "preprod"));
      await Deno.symlink(await Deno.realPath(OURS!), `${farm.directory}/serf`);
      await operator.type(`serf join ${NETWORK}.2`);
      await test.step("an ambiguous filter, or one that matches no member, deploys nothing", () =>
        filters(operator));
      await test.step("a rollout continues after SIGHUP, and can be watched from another member", () =>
        hangUp(operator));
      await test.step("a rollout continues after its output pipe is closed", () => closedOutput(operator));
      await test.step("serf deployed, the HTTP API, the metrics and the audit log show the version", () =>
        inventory(operator));
      await test.step("the command suggested after a failure rolls back", () => goBack(operator));
      await test.step("a hanging handler is shown as running, and -stop -kill kills it", () =>
        hangingHandler(operator));
    }),
});

async function filters(operator: Operator): Promise<void> {
  equal(
    await operator.type("serf rollout -tag env=prod deploy v0", 1),
    "Error planning the rollout: -tag env=prod also matches preprod. Use 'env=^prod$' for an exact match, or 'env=.*prod' to allow partial matches\n",
  );
  match(
    await operator.type("serf rollout -tag 'env=staging|prod' deploy v0", 1),
    /'env=\^\(staging\|prod\)\$'/,
  );
  equal(
    await operator.type("serf rollout -tag role=WEB deploy v0", 1),
    "-tag role=WEB selects no members. Available values: 'web'\n",
  );
  await operator.type("serf rollout -node= deploy v0", 1);
  match(
    await operator.type("serf rollout -dry-run -tag env=pre deploy"),
    /^Warning: .* only partially matches preprod.*\nweb2\nPlan/,
  );
  match(await operator.type("serf rollout -dry-run -tag 'env=^prod$' deploy"), /^web1\nPlan/);
  match(await operator.type("serf rollout -dry-run -tag 'env=.*prod' deploy"), /^web2\nweb1\nPlan/);
  match(await operator.type("serf deployed"), /have not deployed anything/);
}

async function hangUp(operator: Operator): Promise<void> {
  await operator.type("touch pause");
  const command = await operator.start("serf rollout deploy v1", "web2> fetching v1\n");
  command.signal("SIGHUP");
  const watcher = await operator.start("serf rollout -watch deploy", "web2> fetching v1\n", operator.other);
  await operator.type("rm pause");
  deepEqual([await command.ended(), await watcher.ended()], [0, 0]);
  match(command.stdout, /^web2 +ok .* installed v1\nweb1 +ok .* installed v1\nDone: 2 ok\n$/);
  equal(watcher.stdout, command.stdout);
  match(watcher.stderr, /^Following 'deploy v1' by alice on web1\n/);
}

async function closedOutput(operator: Operator): Promise<void> {
  const line = `touch pause
    { serf rollout -retain deploy 'v2 beta' 2>&1; echo $? >code; } | { read -r first; exec <&-; rm pause; }
    cat code; serf retained deploy`;
  // As with every command, the exit code tells that output was lost.
  equal(await operator.type(line), "141\nv2 beta\n");
}

async function inventory(operator: Operator): Promise<void> {
  const get = async (path: string) => (await fetch(`http://${NETWORK}.1:7380${path}`)).text();
  match(
    await operator.type("serf deployed"),
    /^deploy +v2 beta +web1, web2 .* ago, by alice on web1\. Retained\n$/,
  );
  match(
    await operator.type("serf deployed -history deploy"),
    /^deploy +v2 beta .*\ndeploy +v1 +web1, web2 .*\n$/,
  );
  equal(
    await operator.type("serf deployed -log=web2 deploy 2>/dev/null"),
    "fetching v2 beta\ninstalled v2 beta\n",
  );
  for (
    const json of [
      await operator.type("serf deployed -format=json", 0, operator.other),
      await get("/v1/deployed"),
    ]
  ) {
    const { version, payload, state, by, members } = JSON.parse(json).deployments[0].runs[0];
    deepEqual([version, atob(payload), state, by, members], ["v2 beta", "v2 beta", "ok", "alice", [
      "web1",
      "web2",
    ]]);
  }
  match(await get("/metrics"), /^serf_deployed_info\{name="deploy",version="v2 beta",state="ok"\} 1$/m);
  match(operator.leader.output, /agent\.audit: rollout 'deploy v2 beta' for alice by /);
}

async function goBack(operator: Operator): Promise<void> {
  const output = await operator.type("serf rollout -tag 'env=^(prod|preprod)$' deploy bad", 1);
  match(output, /^web2 +FAILED .* exit status 3: no such version$/m);
  match(await operator.type("serf deployed"), /^deploy +bad +web2 +FAILED .*\ndeploy +v2 beta +web1 /);
  match(
    await operator.type("serf rollout -watch deploy", 1, operator.other),
    /^No rollout of 'deploy' is running[^]*\nStopped: 0 ok, 1 failed/,
  );
  const advice = /To go back, run: (.*)/.exec(output)![1]!;
  match(
    await operator.type(advice),
    /^Taking back bad, which alice .* Going to v2 beta\n[^]*^web2 +ok .* installed v2 beta\nDone: 1 ok, 1 skipped\. Retained\n$/m,
  );
}

async function hangingHandler(operator: Operator): Promise<void> {
  await operator.type("touch pause");
  const command = await operator.start("serf rollout -retain deploy v3", "web2> fetching v3\n");
  match(command.stderr, /^web2: running$/m);
  match(
    await operator.type("serf deployed"),
    /^deploy +v3 +web2 +RUNNING[^]*\nRolling out 'deploy v3' .*: 0 of 2 done/,
  );
  match(
    await operator.type("serf rollout -wait=1ms deploy v4", 1, operator.other),
    /Gave up after -wait=1ms for the roll-out of 'deploy v3' by alice on web1/,
  );
  equal(
    await operator.type("USER=bob serf rollout -stop -kill deploy", 0, operator.other),
    "Stopped the roll-out of 'deploy' on web1. Ended the run on web2\n",
  );
  equal(await command.ended(), 1);
  match(command.stdout, /^web2 +FAILED [^]*\nStopped: 0 ok, 1 failed, 1 not started\. Not retained\n$/);
  match(command.stderr, /by bob on web2/);
  // The handler's queue is free only if its process has ended.
  const next = await operator.start("serf rollout deploy v4", "web2> fetching v4\n");
  await operator.type("rm pause");
  equal(await next.ended(), 0);
}
