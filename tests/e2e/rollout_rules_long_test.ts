/** The rules of spare, proof and turns, on real agents. A file stands for each service, and its check looks for it. */
import {
  commandAt,
  eventually,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  sleep,
  withAgents,
} from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, match } from "../support/assert.ts";

/** The version repairs `worker`. Its `web` passes the checks, and crashes 4 s later. */
const DEPLOY = "echo > worker; echo > web; echo > ran; (sleep 5; rm web) > /dev/null 2>&1 &";
/** The agent reads the boot id with `cat`. This one gives each host an id of its own. */
const CAT = '#!/bin/sh\nexec /bin/cat "$(dirname "$0")/boot_id"\n';

class Host {
  agent!: RunningAgent;

  constructor(readonly spec, readonly directory: string, readonly start) {}

  async boot(): Promise<void> {
    await Deno.writeTextFile(`${this.directory}/boot_id`, `${crypto.randomUUID()}\n`);
    this.agent = await this.start(this.spec);
  }

  has(file: string): Promise<boolean> {
    return Deno.stat(`${this.directory}/${file}`).then(() => true, () => false);
  }

  rollout(...args: string[]) {
    return runCommand(this.spec.binary, ["rollout", `-rpc-addr=${this.agent.rpc}`, ...args], {
      timeoutMs: 5 * PATIENCE_MS,
    });
  }
}

/** @param services those of each host, by its name. Only `web` runs at the start. */
async function withHosts(binary: string, network: string, services: Record<string, string[]>, handler, test) {
  const root = await Deno.makeTempDir({ prefix: "serf-rules-" });
  try {
    await withAgents(async (start) => {
      const hosts: Host[] = [];
      for (const [name, own] of Object.entries(services)) {
        const directory = `${root}/${name}`;
        const config = {
          checks: own.map((service) => ({
            tags: { [service]: "8080" },
            command: `test -e ${directory}/${service}`,
            interval: "500ms",
            timeout: "1m",
          })),
          event_handlers: [{ ...handler, command: `cd ${directory}; ${handler.command}` }],
          snapshot_path: `${directory}/snapshot`,
          rejoin_after_leave: true,
          retry_join: [`${network}.1`, `${network}.2`],
          retry_interval: "1s",
        };
        await Deno.mkdir(directory);
        await Deno.writeTextFile(`${directory}/web`, "");
        await Deno.writeTextFile(`${directory}/cat`, CAT, { mode: 0o755 });
        await Deno.writeTextFile(`${directory}/serf.json`, JSON.stringify(config));
        const args = [`-config-file=${directory}/serf.json`];
        const env = { PATH: `${directory}:/usr/bin:/bin` };
        hosts.push(
          new Host({ binary, name, host: `${network}.${hosts.length + 1}`, args, env }, directory, start),
        );
        await hosts.at(-1)!.boot();
      }
      const webCount = Object.values(services).filter((own) => own.includes("web")).length;
      for (const host of hosts) {
        await eventually(
          `${host.spec.name} sees all`,
          PATIENCE_MS,
          async () =>
            (await members(host)).length === hosts.length &&
            (await members(host, "-tag=web=8080")).length === webCount,
        );
      }
      await test(...hosts);
    });
  } finally {
    await Deno.remove(root, { recursive: true });
  }
}

async function members({ spec, agent }: Host, ...filters: string[]): Promise<string[]> {
  const output = await commandAt(spec.binary, agent, "members", "-status=alive", ...filters);
  return (output.match(/^\S+/gm) ?? []).sort();
}

async function whoHas(hosts: Host[], file: string): Promise<string[]> {
  const has = await Promise.all(hosts.map((host) => host.has(file)));
  return hosts.filter((_, index) => has[index]).map(({ spec }) => spec.name);
}

const DEPLOYS = { command: DEPLOY, events: ["user:deploy"], drain: "0s" };

testOurs(
  "e2e: success on a host without health checks does not prove a version",
  (ours) =>
    withHosts(ours, "127.0.231", { cron: [], web1: ["web"], web2: ["web"] }, DEPLOYS, async (...hosts) => {
      const { code, stdout } = await hosts[2].rollout("-observe=1m", "deploy", "v2");
      match(stdout, /^cron +ok .*\nweb1 +FAILED /);
      deepEqual([code, await whoHas(hosts, "ran"), await members(hosts[0], "-tag=web=8080")], [1, [
        "cron",
        "web1",
      ], ["web2"]]);
    }),
);

for (const [index, flags] of [[], ["-batch=2", "-min-healthy=2"]].entries()) {
  const both = ["web", "worker"];
  testOurs(
    `e2e: a bad version stops at the first web host even if the workers are already failing, with [${
      flags.join(" ")
    }]`,
    (ours) =>
      withHosts(
        ours,
        `127.0.${232 + index}`,
        { web1: both, web2: both, web3: both },
        DEPLOYS,
        async (...hosts) => {
          const { code } = await hosts[2].rollout("-observe=1m", ...flags, "deploy", "v2");
          deepEqual([code, await whoHas(hosts, "ran"), await members(hosts[2], "-tag=web=8080")], [1, [
            "web1",
          ], ["web2", "web3"]]);
        },
      ),
  );
}

for (const [index, [own, flags]] of [[["web"], ["-min-healthy=3"]], [["web"], []], [[], []]].entries()) {
  const reboots = { command: "echo > away", events: ["user:reboot"], restarts: "host" };
  testOurs(
    `e2e: hosts take turns when each leads its own reboot (services [${own}], flags [${flags}])`,
    (ours) =>
      withHosts(
        ours,
        `127.0.${234 + index}`,
        { web1: own, web2: own, web3: own, web4: own },
        reboots,
        async (...hosts) => {
          const together: number[] = [];
          const reboot = async (host: Host) => {
            await eventually(`the turn of ${host.spec.name}`, 5 * PATIENCE_MS, () => host.has("away"));
            await host.agent.signal("SIGINT");
            await sleep(3_000);
            together.push((await whoHas(hosts, "away")).length);
            await Deno.remove(`${host.directory}/away`);
            await host.boot();
          };
          const commands = hosts.map((host) =>
            host.rollout(`-node=${host.spec.name}`, "-observe=1s", ...flags, "reboot")
          );
          await Promise.all(hosts.map(reboot));
          const results = await Promise.all(commands);
          deepEqual(
            [together, results.map(({ code }) => code)],
            [[1, 1, 1, 1], [0, 0, 0, 0]],
            Deno.inspect([together, results]),
          );
        },
      ),
  );
}
