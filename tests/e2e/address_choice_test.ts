/** Which address real agents and `serf init` choose on hosts with several. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { BridgedHosts } from "../support/bridged_hosts.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

/** An interface that leads nowhere. */
const isolated = (name: string, address: string) =>
  `ip link add ${name} type bridge; ip address add ${address} dev ${name}; ip link set ${name} up`;

/** Runs an agent until it lists itself. @returns its address and its log. */
async function advertisedBy(hosts: BridgedHosts, host: string, command: string) {
  const agent = hosts.run(`exec ${command} -node=one`, host);
  ok(await agent.until("EventMemberJoin: one", PATIENCE_MS), agent.stdout);
  const [, address] = /^one +(\S+):7946/.exec(await hosts.output("serf members", host))!;
  await hosts.output("serf leave", host);
  await agent.ended();
  return { address, log: agent.stdout };
}

Deno.test({
  name:
    "e2e: an agent chooses a labeled address on the default route's interface, unless its snapshot has another usable address",
  ignore: OURS === undefined || THEIRS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    const hosts = await BridgedHosts.create(sandbox, "11.0.0.1/24");
    const host = await hosts.add("11.0.0.5/24");
    await hosts.output(`ip route replace default via 11.0.0.1; ${isolated("tun0", "10.8.0.2/16")}`, host);
    const withSnapshot = "serf agent -snapshot=/run/snapshot";
    equal((await advertisedBy(hosts, host, withSnapshot)).address, "10.8.0.2");

    await hosts.output("ip address add 192.168.5.5/24 dev eth0 label eth0:1", host);
    for (const command of [`${THEIRS} agent`, "serf agent", "serf agent -iface=eth0:1"]) {
      equal((await advertisedBy(hosts, host, command)).address, "192.168.5.5", command);
    }
    const kept = await advertisedBy(hosts, host, withSnapshot);
    equal(kept.address, "10.8.0.2");
    match(kept.log, /Advertising 10.8.0.2, as in the snapshot, instead of 192.168.5.5 \(eth0:1\)/);
    await hosts.output("ip link delete tun0", host);
    equal((await advertisedBy(hosts, host, withSnapshot)).address, "192.168.5.5");
  },
});

Deno.test({
  name: "e2e: `serf init -join` advertises the address from which it reached the cluster",
  ignore: OURS === undefined || !CAN_SANDBOX,
  async fn() {
    await using sandbox = await Sandbox.create(OURS!);
    const hosts = await BridgedHosts.create(sandbox, "192.168.7.1/24");
    const first = await hosts.add("192.168.7.2/24");
    await hosts.output("serf init -dir=/run/first | tail -n 1 > /run/secret", first);
    const agent = hosts.run("exec serf agent -node=first -config-dir=/run/first", first);
    ok(await agent.until("Log data will now stream in", PATIENCE_MS), agent.stdout);
    const cases = [
      ["one network", "true", undefined],
      [
        "a cloud's own network",
        `${isolated("ens3", "10.10.0.5/16")}; ip route replace default dev ens3`,
        "192.168.7.4",
      ],
      ["Docker", `${isolated("docker0", "172.17.0.1/16")}; ip route flush default`, undefined],
    ];
    for (const [i, [what, setup, advertise]] of cases.entries()) {
      const host = await hosts.add(`192.168.7.${3 + i}/24`);
      const printed = await hosts.output(`${setup}; serf init -dir=/run/${host} -join=/run/secret`, host);
      equal(JSON.parse(await hosts.output(`cat /run/${host}/cluster.json`)).advertise, advertise, what);
      match(printed, new RegExp(`This host is 192.168.7.${3 + i}\\.`));
      equal(printed.includes("This host reached the cluster from"), advertise !== undefined, printed);
    }
  },
});

Deno.test({
  name: "e2e: on the Node.js platform, interfaceAddresses() lists a labeled address under its interface",
  ignore: !CAN_SANDBOX,
  async fn() {
    const program = `import { interfaceAddresses } from "${ROOT}/lib/platform/node/node_host.ts";
      console.log(JSON.stringify(interfaceAddresses().filter(({ host }) => host === "10.0.0.5")));`;
    const script = 'ip link set lo up; ip address add 10.0.0.5/24 dev lo label lo:1; exec "$@"';
    const args = ["--net", "sh", "-ec", script, "sh", Deno.execPath(), "eval", "--no-config", program];
    const { stdout, stderr } = await runCommand("unshare", args, { env: Deno.env.toObject() });
    deepEqual(JSON.parse(stdout || "null"), [{
      interfaceName: "lo",
      label: "lo:1",
      host: "10.0.0.5",
      prefixLength: 24,
    }], stderr);
  },
});
