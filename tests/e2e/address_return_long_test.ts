/** A host has the cluster's LAN, and a modem with a worse default route. The LAN's switch reboots. */
import { deepEqual, ok } from "../support/assert.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { BridgedHosts } from "../support/bridged_hosts.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const [PEER, LAN, MODEM] = ["192.168.7.2", "192.168.7.3", "192.168.8.100"];
const KEY = "-encrypt=AAECAwQFBgcICQoLDA0ODw==";
const OUTAGE_MS = 25_000;
const RETURN_MS_MAX = 30_000;

/** Both ends of the link are on the same host, so it leads nowhere. */
const deadEnd = (name, address, metric) => `
  ip link add ${name} type veth peer name ${name}-far; ip link set ${name}-far up; ip link set ${name} up
  ip address add ${address}/24 dev ${name}; ip route add default dev ${name} metric ${metric}`;
const LAN_ROUTE = "ip route add default via 192.168.7.1 metric 100";

async function startAgent(hosts, host, command) {
  const agent = hosts.run(`echo $$ > ${host}.pid; exec ${command}`, host);
  ok(await agent.until("Log data will now stream in", 60_000), agent.stdout);
  return agent;
}

async function rebootSwitch({ flags, peerProgram, restarts }) {
  await using sandbox = await Sandbox.create(OURS!);
  const hosts = await BridgedHosts.create(sandbox, "192.168.7.1/24");
  const [peerHost, host] = [await hosts.add(`${PEER}/24`), await hosts.add(`${LAN}/24`)];
  await hosts.output(`${LAN_ROUTE}; ${deadEnd("wwan0", MODEM, 700)}`, host);
  const peer = await startAgent(hosts, peerHost, `${peerProgram} agent -node=peer ${flags}`);
  const command = `serf agent -node=own -snapshot=snapshot -retry-join=${PEER} ${flags}`;
  let agent = await startAgent(hosts, host, command);
  const isAliveAtLan = async () =>
    new RegExp(`own +${LAN}:7946 +alive`).test(await hosts.output("serf members", peerHost));
  try {
    await eventually("the join", 60_000, isAliveAtLan, 1_000);
    await hosts.output("ip address flush dev eth0", host);
    const outage = sleep(OUTAGE_MS);
    if (restarts) {
      await hosts.output(`kill -INT $(cat ${host}.pid)`);
      await agent.ended(60_000);
      agent = await startAgent(hosts, host, command);
    }
    await outage;
    ok((await hosts.output("serf members", host)).includes(MODEM), "the agent has moved to the modem");
    await hosts.output(`ip address add ${LAN}/24 dev eth0; ${LAN_ROUTE}`, host);
    await eventually("the return", RETURN_MS_MAX, isAliveAtLan, 1_000);

    // From now on, nothing may change, even if a VPN takes the default route.
    const mark = peer.stdout.length;
    await hosts.output(deadEnd("tun0", "10.8.0.2", 50), host);
    await sleep(30_000);
    deepEqual([await isAliveAtLan(), peer.stdout.slice(mark).match(/EventMemberFailed.*/g)], [true, null]);
  } catch (cause) {
    throw new Error(`${peerProgram} ${flags}, restart: ${restarts}\n${agent.stdout}\n${peer.stdout}`, {
      cause,
    });
  }
}

for (const [title, peerProgram] of [["our agent", "serf"], ["HashiCorp's agent", THEIRS]]) {
  Deno.test({
    name: `e2e: ${title} lists a peer at its LAN address again within 30 s of the LAN's return`,
    ignore: OURS === undefined || THEIRS === undefined || !CAN_SANDBOX,
    async fn() {
      const cases = ["", KEY].flatMap((flags) =>
        [false, true].map((restarts) => ({ flags, peerProgram, restarts }))
      );
      const results = await Promise.allSettled(cases.map(rebootSwitch));
      const errors = results.flatMap(({ reason }) => reason ?? []);
      if (errors.length > 0) throw new AggregateError(errors);
    },
  });
}
