/** Hosts that start with a copy of a member's files, as from the image of a machine. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { equal, match, ok } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import type { RunningChild } from "../support/running_child.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const CONFIG = {
  snapshot_path: "snapshot",
  rejoin_after_leave: true,
  checks: [{ name: "web", command: "true", interval: "1s", tags: { web: "up" } }],
  event_handlers: [
    "user:note=cat >>ran",
    { command: "cat >>deployed", events: ["user:deploy"], retained: true },
  ],
};

/** Each host has a number, which gives its directory and its address. */
class Hosts {
  constructor(readonly sandbox: Sandbox) {}

  async run(commands: string): Promise<string> {
    const child = this.sandbox.run(commands);
    equal(await child.ended(), 0, `${commands}\n${child.stdout}`);
    return child.stdout;
  }

  ask(host: number, command: string): Promise<string> {
    return this.run(`SERF_RPC_ADDR=127.0.0.${host}:7373 serf ${command}`);
  }

  /** @param machine a digit for the machine id, or "" for none. */
  async boot(host: number, name: string, machine: string, flags = ""): Promise<RunningChild> {
    const agent = this.sandbox.run(`mkdir -p ${host}; cd ${host}; echo ${machine.repeat(32)} >/etc/machine-id
      exec serf agent -node=${name} -bind=127.0.0.${host} -rpc-addr=127.0.0.${host}:7373 ${flags}`);
    ok(await agent.until("Log data will now stream in"), agent.stdout);
    return agent;
  }

  async until(command: string): Promise<void> {
    await eventually(command, PATIENCE_MS, async () => await this.sandbox.run(command).ended() === 0);
  }

  /** The payloads of all notes that a host has run. It runs a last one after all that it is owed. */
  async notesOf(host: number, name: string): Promise<string> {
    await this.until(`serf members -status=alive | grep '^${name} .*127.0.0.${host}:'`);
    await this.ask(1, `event -coalesce=false note last${host}`);
    await this.until(`grep last${host} ${host}/ran`);
    return (await this.run(`grep -v last ${host}/ran`)).trim().replaceAll("\n", " ");
  }
}

const WEB = "-config-file=../web.json";

function testImage(name: string, run: (hosts: Hosts) => Promise<void>): void {
  Deno.test({
    name: `e2e: image: ${name}`,
    ignore: OURS === undefined || !CAN_SANDBOX,
    fn: async () => {
      await using sandbox = await Sandbox.create(OURS!);
      const hosts = new Hosts(sandbox);
      await hosts.run(`echo ${quoted(JSON.stringify(CONFIG))} >web.json`);
      await hosts.boot(1, "seed", "1", "-snapshot=snapshot");
      const original = await hosts.boot(2, "original", "2", `${WEB} -join=127.0.0.1`);
      await hosts.run("serf event -coalesce=false note before; serf event -retain deploy v1");
      await hosts.until("grep before 2/ran && grep v1 2/deployed");
      await hosts.ask(2, "drain");
      await hosts.ask(2, "leave");
      await original.ended();
      await hosts.run("serf event -coalesce=false note since");
      await run(hosts);
    },
  });
}

testImage("a new member runs no old event, is not drained, and catches up", async (hosts) => {
  await hosts.run("cp -a 2 3; cp -a 2 4");
  const agent = await hosts.boot(3, "three", "3", WEB);
  equal(await hosts.notesOf(3, "three"), "before");
  match(agent.stdout, /comes from an image of the host 'original'.* Discarding that host's drains/);
  await hosts.until("serf members -name=three -tag web=up | grep three");
  match(await hosts.ask(3, "deployed"), /deploy +v1 .*three/);
  equal(await hosts.run("cat 3/deployed"), "v1\n");

  await hosts.run("serf event -retain deploy v2");
  await hosts.boot(4, "four", "4", WEB);
  equal(await hosts.notesOf(4, "four"), "before");
  await hosts.until("grep v2 4/deployed");

  // From now on, it is a member like any other.
  await hosts.ask(3, "drain");
  await hosts.ask(3, "leave");
  await agent.ended();
  await hosts.run("serf event -coalesce=false note missed");
  await hosts.boot(3, "three", "3", WEB);
  await hosts.until("grep missed 3/ran");
  equal(await hosts.run("serf members -name=three -tag web=up"), "\n");
});

testImage(
  "a renamed host, a new container and a host without a machine ID keep their saved state",
  async (hosts) => {
    for (
      const [host, name, machine] of [[3, "renamed", "2"], [4, "original", "4"], [5, "unknown", ""]] as const
    ) {
      await hosts.run(`cp -a 2 ${host}`);
      await hosts.boot(host, name, machine, WEB);
      equal(await hosts.notesOf(host, name), "before since", name);
      equal(await hosts.run("serf members -status=alive -tag web=up"), "\n", name);
    }
  },
);

testImage("a clone with the same name as the original does not announce its leave", async (hosts) => {
  await hosts.run("cp -a 2 3");
  await hosts.boot(2, "original", "2", WEB);
  await hosts.until("serf members -status=alive | grep original");
  await hosts.run(`echo '{"disable_name_resolution": true}' >stay.json`);
  const clone = await hosts.boot(3, "original", "3", `${WEB} -config-file=../stay.json`);
  ok(await clone.until("Node name conflicts"));
  await hosts.ask(3, "leave");
  await clone.ended();
  match(clone.stdout, /Not announcing the leave, because the node at 127\.0\.0\.2:7946 has the same name/);
  match(await hosts.run("serf members -name=original"), /127\.0\.0\.2:7946 +alive/);
});
