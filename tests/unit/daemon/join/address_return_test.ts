/** When a member leaves an address that its host still has. tests/e2e/address_return_long_test.ts has real networks. */
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";
import { deepEqual, equal, match } from "../../../support/assert.ts";
import { Host, Site } from "./site.ts";

const [PEER, LAN, MODEM] = ["10.1.0.1", "10.1.0.3", "192.168.8.100"];
const at = (interfaceName, host, prefixLength = 24) => ({ interfaceName, host, prefixLength });
const [ETH0, WWAN0] = [at("eth0", LAN), at("wwan0", MODEM)];

/** The first address's interface gets the default route. */
function plug(host, ...addresses) {
  host.addresses = addresses;
  host.defaultRoute = () => Promise.resolve({ interfaceName: addresses[0].interfaceName, fault: undefined });
}

async function start(site, name, ip, addresses, flags = {}) {
  const host = new Host(site, ip);
  plug(host, ...addresses);
  const { agent } = await site.agent(name, ip, flags, host);
  return { host, agent, advertised: () => agent.serf.localMember().address.host };
}

/** The address of `own` has worked. */
async function pair(addresses, peerIp = PEER) {
  const site = new Site();
  const peer = await start(site, "peer", peerIp, [at("eth0", peerIp)]);
  const own = await start(site, "own", LAN, addresses, { startJoin: [peerIp] });
  await site.run(10);
  return { site, peer, ...own };
}

for (
  const [title, before, after] of [
    ["with the default route", [ETH0, WWAN0], [ETH0, WWAN0]],
    ["without a default route", [ETH0], [WWAN0, ETH0]],
  ]
) {
  Deno.test(`An agent that moved to a modem returns when its LAN is back ${title}`, async () => {
    const { site, peer, host, advertised } = await pair(before);
    site.split([LAN], [PEER]);
    plug(host, WWAN0);
    await site.run(25);
    equal(advertised(), MODEM);
    site.network.faults.heal();
    plug(host, ...after);
    await site.run(30);
    equal(peer.agent.serf.memberlist.liveNode("own")?.address.host, LAN);
    match(
      host.output,
      /Known members are in the subnet of 10.1.0.3, but not of 192.168.8.100: advertising 10/,
    );
    const mark = peer.host.output.length;
    await site.run(60);
    equal(peer.host.output.slice(mark), "", "nothing flaps");
  });
}

Deno.test("Two agents return to their LAN, even if they first learn each other's modem addresses", async () => {
  const site = new Site();
  site.split([LAN], [PEER]);
  const hosts = [[LAN, MODEM, PEER], [PEER, "192.168.8.101", LAN]];
  const agents = [];
  for (const [ip, modem, other] of hosts) {
    agents.push(await start(site, ip, ip, [at("wwan0", modem)], { retryJoin: [other] }));
  }
  await site.run(20);
  site.network.faults.heal();
  hosts.forEach(([ip, modem], i) => plug(agents[i].host, at("eth0", ip), at("wwan0", modem)));
  void agents[0].agent.contact([PEER], false);
  await site.run(1);
  equal(agents[0].agent.serf.member(PEER).address.host, "192.168.8.101");
  await site.run(29);
  deepEqual(hosts.map(([, , other], i) => agents[i].agent.serf.memberlist.liveNode(other)?.address.host), [
    PEER,
    LAN,
  ]);
});

Deno.test("An agent that restarted without its LAN returns to the subnet of the members in its snapshot", async () => {
  const site = new Site();
  const host = new Host(site, LAN);
  host.disks.set("/snapshot", new SimDisk());
  host.disks.get("/snapshot").replace(new TextEncoder().encode(`alive: peer ${PEER}:7946\n`));
  plug(host, WWAN0);
  const { agent } = await site.agent("own", LAN, { snapshotPath: "/snapshot" }, host);
  plug(host, ETH0, WWAN0);
  await site.run(6);
  equal(agent.serf.localMember().address.host, LAN);
});

Deno.test("A library member that started without its LAN moves to the subnet of its join addresses", async () => {
  const site = new Site();
  const host = new Host(site, LAN);
  // The library guesses the default route from the order of the interfaces, and skips those that cannot be a LAN.
  const others = [
    at("lo", "127.0.0.1"),
    at("docker0", "172.17.0.1"),
    at("ppp0", "11.0.0.3"),
    at("tun0", "fd00::3", 64),
  ];
  plug(host, ...others, WWAN0);
  const { member } = await site.member("own", LAN, { join: ["name.example", PEER] }, host);
  equal(member.host, MODEM);
  plug(host, ...others, ETH0, { ...WWAN0, prefixLength: 16 });
  await site.run(6);
  equal(member.host, LAN);
});

Deno.test("A library member that loses its address stays on its interface", async () => {
  const site = new Site();
  const { member, host } = await site.member("own", LAN);
  plug(host, WWAN0);
  await site.run(20);
  equal(member.host, LAN);
});

const ROUTED = "10.2.0.1";

for (
  const [title, peerIp, ...addresses] of [
    ["a VPN takes the default route", PEER, at("tun0", "10.8.0.2"), ETH0],
    ["a VPN whose subnet includes the LAN takes the default route", PEER, at("tun0", "10.8.0.2", 8), ETH0],
    [
      "a VPN whose /16 includes its address and its peer's takes the default route",
      "10.1.2.1",
      at("tun0", "10.1.8.2", 16),
      ETH0,
    ],
    ["a dock in the same subnet takes the default route", PEER, at("eth1", "10.1.0.4"), ETH0],
    ["a VPN takes the default route in a routed cluster", ROUTED, at("tun0", "10.8.0.2"), ETH0],
    [
      "a VPN whose subnet includes a routed cluster takes the default route",
      ROUTED,
      at("tun0", "10.8.0.2", 8),
      ETH0,
    ],
    [
      "a modem whose /12 includes its peer takes the default route",
      "172.16.0.1",
      at("wwan0", "172.20.3.4", 12),
      ETH0,
    ],
    ["an unlabeled floating address appears", ROUTED, ETH0, at("eth0", "10.2.0.3", 8)],
    ["its peer is on a VPN without the default route", ROUTED, ETH0, at("wg0", "10.2.0.3", 16)],
    ["its peer is in the subnet of a secondary address", ROUTED, ETH0, at("eth0", "10.2.0.3")],
    ["its peer is in the subnet of a container bridge", ROUTED, at("docker0", "10.2.0.3"), ETH0],
    ["its peer is near a floating address", ROUTED, ETH0, { ...at("eth0", "10.2.0.3", 16), label: "eth0:1" }],
    ["a modem with its peer's address takes the default route", ROUTED, at("wwan0", ROUTED), ETH0],
  ]
) {
  Deno.test(`An agent that has not reached its peer keeps its address if ${title}`, async () => {
    const site = new Site();
    const { host, advertised } = await start(site, "own", LAN, [ETH0], { retryJoin: [peerIp] });
    plug(host, ...addresses);
    await site.run(20);
    deepEqual([advertised(), host.output.match(/.*advertising.*/g)], [LAN, null]);
  });
}

for (
  const [title, ...addresses] of [
    ["a VPN with its peer takes the default route", at("tun0", "10.2.0.3"), ETH0],
    ["an unlabeled floating address appears in its peer's subnet", ETH0, at("eth0", "10.2.0.3", 16)],
  ]
) {
  Deno.test(`An agent keeps an address that has worked if ${title}, even once the peer is down`, async () => {
    const { site, host, advertised } = await pair([ETH0], ROUTED);
    plug(host, ...addresses);
    await site.run(12);
    site.split([LAN], [ROUTED]);
    await site.run(30);
    deepEqual([advertised(), host.output.match(/.*advertising.*/g)], [LAN, null]);
  });
}

Deno.test("An agent without peers keeps its address if a dock in the same subnet takes the default route", async () => {
  const site = new Site();
  const { host, advertised } = await start(site, "own", LAN, [ETH0]);
  plug(host, at("eth1", "10.1.0.4"), ETH0);
  await site.run(20);
  deepEqual([advertised(), host.output.match(/.*advertising.*/g)], [LAN, null]);
});

Deno.test("An agent waits for a lost address to return, even if another subnet has its peer", async () => {
  const vpn = at("wg0", "10.2.0.3");
  const site = new Site();
  const { host, advertised } = await start(site, "own", LAN, [ETH0, vpn], { retryJoin: [ROUTED] });
  plug(host, vpn);
  await site.run(9);
  plug(host, ETH0, vpn);
  await site.run(20);
  deepEqual([advertised(), host.output.match(/.*advertising.*/g)], [LAN, null]);
});
