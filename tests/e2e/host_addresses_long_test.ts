/** Real agents on hosts whose address changes, or is not private. */
import { equal, ok } from "../support/assert.ts";
import { eventually } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { BridgedHosts } from "../support/bridged_hosts.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const STARTED = "Log data will now stream in";

async function startAgent(hosts: BridgedHosts, address: string, command: string) {
  const host = await hosts.add(address);
  const agent = hosts.run(`exec ${command}`, host);
  ok(await agent.until(STARTED, 60_000), agent.stdout);
  return { host, agent };
}

Deno.test({
  name: "e2e: running agents move when DHCP changes their addresses, and HashiCorp's agent sees the move too",
  ignore: OURS === undefined || THEIRS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    const hosts = await BridgedHosts.create(sandbox, "192.168.7.1/24");
    const join = "-join=192.168.7.2";
    const ours = await startAgent(hosts, "192.168.7.2/24", "serf agent -node=ours");
    const theirs = await startAgent(hosts, "192.168.7.3/24", `${THEIRS} agent -node=theirs ${join}`);
    const movers = [
      await startAgent(hosts, "192.168.7.4/24", `serf agent -node=any ${join}`),
      await startAgent(hosts, "192.168.7.5/24", `serf agent -node=iface -iface=eth0 ${join}`),
    ];
    for (const [i, { host }] of movers.entries()) {
      await hosts.output(`ip address flush dev eth0; ip address add 192.168.7.${40 + i}/24 dev eth0`, host);
    }
    const wanted = "any 192.168.7.40:7946 alive,iface 192.168.7.41:7946 alive," +
      "ours 192.168.7.2:7946 alive,theirs 192.168.7.3:7946 alive";
    // HashiCorp's agent takes a new address only after it has forgotten the dead node.
    for (const { host, agent } of [ours, ...movers, theirs]) {
      await eventually(`${host} lists the new addresses`, 180_000, async () => {
        return await hosts.output("serf members | sort | awk '{ print $1, $2, $3 }' | paste -sd,", host) ===
          `${wanted}\n`;
      }, 1_000).catch((error) => Promise.reject(new Error(`${error.message}\n${agent.stdout}`)));
    }
    for (const name of ["any", "iface"]) {
      const failures = ours.agent.stdout.split(`EventMemberFailed: ${name} `).length - 1;
      ok(failures <= 1, ours.agent.stdout);
    }
    // Packets reach the new sockets.
    await eventually("all members acknowledge a query", 60_000, async () => {
      return (await hosts.output("serf query -timeout=2s ping", movers[1]!.host)).includes("Total Acks: 4");
    });
  },
});

Deno.test({
  name:
    "e2e: on a host with only a global IPv6 address, the agent starts with the flag that its error suggests",
  ignore: OURS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    // This block is for documentation (RFC 9637), but the agent takes it for public.
    const hosts = await BridgedHosts.create(sandbox, "3fff::1/64");
    const host = await hosts.add("3fff::5/64");
    const refused = hosts.run("exec serf agent", host);
    equal(await refused.ended(60_000), 1);
    const flag = /This host has 3fff::5 on eth0\. .* use (\S+),/.exec(refused.stdout)?.[1];
    ok(flag !== undefined, refused.stdout);
    const agent = hosts.run(`exec serf agent -node=first ${flag}`, host);
    ok(await agent.until(STARTED, 60_000), agent.stdout);
    await startAgent(hosts, "3fff::6/64", "serf agent -node=second -iface=eth0 -join=3fff::5");
  },
});
