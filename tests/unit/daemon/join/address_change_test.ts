/** The host of a running member loses its address. In a simulated world. */
import { deepEqual, equal, match } from "../../../support/assert.ts";
import type { CommandLine } from "../../../../lib/agent/config/agent_config.ts";
import { Site } from "./site.ts";

const PEERS = ["10.1.0.1", "10.1.0.2"];
const OLD = "10.1.0.3";
const BRIDGE = { interfaceName: "docker0", host: "172.17.0.1", prefixLength: 16 };

async function withPeers() {
  const site = new Site();
  const a = await site.agent("a", PEERS[0]!);
  const b = await site.agent("b", PEERS[1]!, { startJoin: [PEERS[0]!] });
  /** How `a` and `b` list the member `c`. */
  const views = () =>
    [a, b].map(({ agent }) =>
      `${agent.serf.member("c")?.address.host} ${agent.serf.memberlist.liveNode("c") !== undefined}`
    );
  return { site, a, views };
}

async function threeAgents(flags: CommandLine = {}) {
  const peers = await withPeers();
  const c = await peers.site.agent("c", OLD, { startJoin: [PEERS[0]!], ...flags });
  await peers.site.run(10);
  const advertised = () => c.agent.serf.localMember().address.host;
  return { ...peers, c, advertised };
}

for (const flags of [{}, { interfaceName: "eth0" }]) {
  Deno.test(`an agent with ${JSON.stringify(flags)} advertises the new address each time DHCP changes it`, async () => {
    const { site, a, c, views, advertised } = await threeAgents(flags);
    c.host.addresses.push(BRIDGE);
    for (const ip of ["10.1.0.77", "10.1.0.78"]) {
      c.host.renumber(ip, PEERS);
      await site.run(5.2);
      equal(advertised(), ip);
      await site.run(35);
      deepEqual([advertised(), ...views(), c.names()], [ip, `${ip} true`, `${ip} true`, "a b c"]);
      const mark = a.host.output.length;
      await site.run(90);
      equal(a.host.output.slice(mark), "", "nothing flaps");
    }
    match(
      c.host.output,
      /\[WARN\] agent: This host has lost the address 10.1.0.3: advertising 10.1.0.77:7946\n/,
    );
  });
}

Deno.test("an agent keeps an address that returns within 10 s, or that still is on an interface", async () => {
  const { site, c, advertised } = await threeAgents();
  const [own] = c.host.addresses;
  const other = { ...own!, host: "10.1.0.77", prefixLength: 8 };
  c.host.addresses.push(other);
  await site.run(6);
  for (const addresses of [[other], [other, own!], [other], [other, { ...own!, interfaceName: "br0" }]]) {
    c.host.addresses = addresses;
    await site.run(addresses.length === 1 ? 9 : 30);
  }
  equal(advertised(), OLD);
});

Deno.test("an agent without a network does not move to a bridge, IPv6 or a public address, and says why once", async () => {
  const { site, c, views, advertised } = await threeAgents();
  c.host.renumber("10.1.0.77", PEERS);
  site.split(["10.1.0.77"], PEERS);
  const lease = c.host.addresses[0]!;
  c.host.addresses = [BRIDGE, { ...lease, host: "fd00::3" }, { ...lease, host: "11.0.0.3" }];
  await site.run(120);
  equal(advertised(), OLD);
  equal(c.host.output.match(/\[ERR\] agent: This host has lost the address 10.1.0.3, and other/g)?.length, 1);

  c.host.addresses.push(lease);
  site.network.faults.heal();
  site.split([OLD], PEERS);
  await site.run(60);
  deepEqual([...views(), c.names()], ["10.1.0.77 true", "10.1.0.77 true", "a b c"]);
});

for (const flags of [{ advertise: OLD }, { bind: OLD }]) {
  Deno.test(`an agent with ${JSON.stringify(flags)} keeps advertising that address after the host loses it`, async () => {
    const { site, c, advertised } = await threeAgents(flags);
    c.host.renumber("10.1.0.77", PEERS);
    await site.run(30);
    equal(advertised(), OLD);
    equal(c.host.output.includes("has lost the address"), "bind" in flags);
  });
}

Deno.test("a library member moves to its host's new address, and updates its `host` property", async () => {
  const { site, views } = await withPeers();
  const { member, host } = await site.member("c", OLD, { join: PEERS });
  host.renumber("10.1.0.77", PEERS);
  await site.run(45);
  deepEqual([member.host, ...views()], ["10.1.0.77", "10.1.0.77 true", "10.1.0.77 true"]);
});

Deno.test("an agent refutes its failure only when its host has the address again", async () => {
  const { site, c, views } = await threeAgents();
  const { addresses } = c.host;
  c.host.addresses = [];
  site.split([OLD], PEERS);
  await site.run(10);
  site.network.faults.heal();
  await site.run(10);
  deepEqual(views(), [`${OLD} false`, `${OLD} false`]);
  c.host.addresses = addresses;
  await site.run(20);
  deepEqual(views(), [`${OLD} true`, `${OLD} true`]);
});

const FLOATING = {
  "with a label": { interfaceName: "eth0", label: "eth0:1", host: "10.1.0.200", prefixLength: 8 },
  "with a network of its own": { interfaceName: "eth0", host: "10.1.0.200", prefixLength: 32 },
};

for (const [what, floating] of Object.entries(FLOATING)) {
  for (const flags of [{}, { interfaceName: "eth0" }]) {
    Deno.test(`an agent with ${JSON.stringify(flags)} does not move to a floating address ${what}`, async () => {
      const { site, c, advertised } = await threeAgents(flags);
      c.host.addresses = [floating];
      await site.run(60);
      equal(advertised(), OLD);
      c.host.renumber("10.1.0.77", PEERS);
      c.host.addresses = [floating, { interfaceName: "eth0", host: "10.1.0.77", prefixLength: 24 }];
      await site.run(10);
      equal(advertised(), "10.1.0.77");
    });
  }
}
