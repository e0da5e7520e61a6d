/**
 * mDNS discovery after the network has changed, in pairs of agents on two hosts (network namespaces). This needs root.
 * Each case waits for a poll or two, which are a minute apart, so all cases run at the same time.
 */
import { equal, ok } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { existing, OURS, THEIRS } from "../lab/binaries.ts";
import { CAN_FILTER } from "../lab/network/firewall.ts";
import { BRIDGE, NetworkNamespaces } from "../lab/network/namespaces.ts";
import { eventually, sleep } from "../lab/waiting.ts";
import { RunningChild } from "../support/running_child.ts";

const CANNOT = OURS === undefined || THEIRS === undefined || !existing("/sbin/ip") || !CAN_FILTER;
const POLL_MS = 60_000;
/** The time that a join may take after the poll that leads to it. */
const JOIN_MS = 10_000;
/** The time between the starts of two cases, so that their agents don't starve each other. */
const START_GAP_MS = 2_000;
const KEY = { encrypt_key: btoa("0123456789abcdef") };
const NO_IPV6 = "echo 1 | tee /proc/sys/net/ipv6/conf/*/disable_ipv6";

type Host = "one" | "two";
const NUMBERS = { one: 1, two: 2 };

/** Two hosts, 10.106.0.1 and 10.106.0.2. Each has at most one agent, with the name of the host. */
class Pair {
  readonly #namespaces = new NetworkNamespaces();
  readonly #agents: RunningChild[] = [];
  readonly #directory = Deno.makeTempDirSync({ prefix: "serf-test-" });

  /** @param common the options of both agents. */
  constructor(readonly common: object) {}

  /** @param prepare shell commands that run on host one before it gets `eth0`. */
  async lay({ hasIpv6 = false, prepare = "" } = {}): Promise<void> {
    for (const host of ["one", "two"] as const) {
      await this.#namespaces.add(host);
      if (!hasIpv6) await this.run(host, NO_IPV6);
      if (host === "one") await this.run(host, prepare);
      await this.connect(host);
    }
  }

  connect(host: Host): Promise<void> {
    return this.#namespaces.connect(host, `10.106.0.${NUMBERS[host]}/24`);
  }

  async run(host: string, commands: string): Promise<string> {
    const [program, ...prefix] = this.#namespaces.prefixFor(host);
    const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
    const { code, stdout, stderr } = await runCommand(program, [...prefix, "sh", "-ec", commands], { env });
    equal(code, 0, stderr);
    return stdout;
  }

  /** Starts an agent with `discover`, and waits for the result of its first poll. */
  async start(host: Host, options = {}, binary = OURS!): Promise<RunningChild> {
    const config = { node_name: host, bind: `10.106.0.${NUMBERS[host]}`, discover: "clu", ...this.common };
    await Deno.writeTextFile(`${this.#directory}/${host}.json`, JSON.stringify({ ...config, ...options }));
    // HashiCorp's agents panic without IPv6, or without a route to the multicast group.
    if (binary === THEIRS) {
      await this.run(host, "ip route add default dev eth0; ip address add fd06::1/64 dev eth0 nodad");
    }
    const [program, ...prefix] = this.#namespaces.prefixFor(host);
    const line = [...prefix, binary, "agent", `-config-file=${host}.json`];
    const agent = new RunningChild(program, line, this.#directory);
    this.#agents.push(agent);
    await sees(agent, "agent.mdns: Joined", 40_000);
    return agent;
  }

  /** Drops the packets that reach a host's gossip port. */
  async closeFirewall(host: Host): Promise<void> {
    const chain = "chain input { type filter hook input priority 0; iifname eth0 th dport 7946 drop; }";
    await this.run(host, `nft 'table inet wall { ${chain}; }'`);
  }

  async openFirewall(host: Host): Promise<void> {
    await this.run(host, "nft delete table inet wall");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const agent of this.#agents) await agent.kill();
    await this.#namespaces[Symbol.asyncDispose]();
    await Deno.remove(this.#directory, { recursive: true });
  }
}

async function sees(agent: RunningChild, text: string, limitMs: number): Promise<void> {
  ok(await agent.until(text, limitMs), `it ended without ${text}:\n${agent.stdout}${agent.stderr}`);
}

const count = (agent: RunningChild, text: string) => agent.stdout.split(text).length - 1;

async function seesTwice(agent: RunningChild, text: string, limitMs: number): Promise<void> {
  await eventually(`it prints ${text} again`, limitMs, () => count(agent, text) >= 2)
    .catch((error) => Promise.reject(new Error(`${error.message}\n${agent.stdout}`)));
}

/** Starts the agent of host two. Its first poll must find the other agent, whose own polls don't count. */
async function newcomerFinds(pair: Pair, options = {}): Promise<void> {
  const two = await pair.start("two", options);
  await sees(two, "10.106.0.1:7946", JOIN_MS);
  await sees(two, "EventMemberJoin: one", JOIN_MS);
}

/** Takes the link of host one down for 8 s, around its second poll. */
async function linkOutage(pair: Pair, options: object, down: string, up: string): Promise<void> {
  await pair.start("one", options);
  await sleep(POLL_MS - 5_000);
  await pair.run("one", `ip link set eth0 down; ${down}`);
  await sleep(8_000);
  await pair.run("one", `ip link set eth0 up; ${up}`);
}

async function recreation(pair: Pair, recreate: () => Promise<unknown>): Promise<void> {
  await pair.lay();
  await pair.start("one");
  await recreate();
  await sleep(POLL_MS + 3_000);
  await newcomerFinds(pair);
}

async function lateFirewall(pair: Pair, options: object, binary = OURS!): Promise<void> {
  await pair.lay({ hasIpv6: binary === THEIRS });
  for (const host of ["one", "two"] as const) await pair.closeFirewall(host);
  const one = await pair.start("one", binary === THEIRS ? { interface: "eth0" } : options, binary);
  const two = await pair.start("two", options);
  // By then, each agent has tried the other, and has timed out.
  await sleep(POLL_MS + 15_000);
  equal(count(one, "EventMemberJoin: two"), 0);
  for (const host of ["one", "two"] as const) await pair.openFirewall(host);
  await sees(two, "EventMemberJoin: one", 2 * POLL_MS);
}

const CASES: Record<string, (pair: Pair) => Promise<void>> = {
  "a newcomer finds an agent whose link was down during a poll": async (pair) => {
    await pair.lay();
    // A DHCP client removes the address while the link is down.
    await linkOutage(pair, {}, "ip address flush dev eth0", "ip address add 10.106.0.1/24 dev eth0");
    await newcomerFinds(pair);
  },
  "a newcomer finds an agent over IPv6 whose link was down during a poll": async (pair) => {
    await pair.lay({ hasIpv6: true });
    await linkOutage(pair, {}, "", "");
    // The link-local address cannot be used until duplicate address detection has finished.
    await sleep(3_000);
    await newcomerFinds(pair, { mdns: { disable_ipv4: true } });
  },
  "an agent answers again after its interface was recreated": (pair) =>
    recreation(pair, () => pair.run("one", "ip link delete eth0").then(() => pair.connect("one"))),
  "an agent answers again after its interface was recreated with the same index": (pair) =>
    recreation(pair, async () => {
      const index = parseInt(await pair.run("one", "ip -o link show eth0; ip link delete eth0"));
      await pair.connect("one");
      await pair.run(
        "one",
        "ip link set eth0 down; ip link set eth0 name uplink up; ip address flush dev uplink",
      );
      await pair.run(
        "one",
        `ip link add eth0 index ${index} type bridge; ip link set uplink master eth0
        ip address add 10.106.0.1/24 dev eth0; ip link set eth0 up`,
      );
    }),
  "an agent answers on an interface that is listed after 24 bridges": async (pair) => {
    const prepare = "for i in $(seq 24); do ip link add br$i up type bridge; " +
      "ip address add 172.18.$i.1/24 dev br$i; done";
    await pair.lay({ prepare });
    const one = await pair.start("one");
    await newcomerFinds(pair);
    equal(count(one, "Failed to listen"), 0, one.stdout);
  },
  "an interface that cannot be joined is logged once": async (pair) => {
    await pair.lay({ hasIpv6: true, prepare: "echo 0 >/proc/sys/net/ipv4/igmp_max_memberships" });
    await sleep(3_000);
    const one = await pair.start("one");
    await sleep(POLL_MS + 3_000);
    equal(count(one, "Failed to listen for 224.0.0.251 on eth0: no buffer space available"), 1, one.stdout);
    equal(count(one, "Failed to listen for ff02::fb"), 0, one.stdout);
    await newcomerFinds(pair);
  },
  "agents meet after the firewall opens a minute late": (pair) => lateFirewall(pair, {}),
  "agents meet after an outage that outlasts reconnect_timeout": async (pair) => {
    await pair.lay();
    const options = { reconnect_timeout: "1s" };
    const agents = [await pair.start("one", options), await pair.start("two", options)];
    // By then, each agent has had an answer from the other.
    await sleep(POLL_MS + 3_000);
    await pair.run(BRIDGE, "ip link set one nomaster");
    for (const agent of agents) await sees(agent, "EventMemberReap", POLL_MS);
    // Gossip reaches a dead node for another 30 s, and would reunite the two.
    await sleep(35_000);
    await pair.run(BRIDGE, "ip link set one master br0");
    await seesTwice(agents[0], "EventMemberJoin: two", 2 * POLL_MS);
  },
};

/** The agents try each other at the first poll that gets an answer, and skip the next one. */
async function strangers(pair: Pair, options: object, binary = OURS!): Promise<void> {
  await pair.lay({ hasIpv6: binary === THEIRS });
  await pair.start("one", options, binary);
  const two = await pair.start("two", { log_level: "debug" });
  const failure = "memberlist: Failed to join 10.106.0.1:7946";
  await sleep(POLL_MS + JOIN_MS);
  equal(count(two, failure), 1, two.stdout);
  await seesTwice(two, failure, POLL_MS + JOIN_MS);
  equal(count(two, "EventMemberJoin: one"), 0);
}

const RUNS: [name: string, common: object, run: (pair: Pair) => Promise<void>][] = [
  ["an agent backs off from one with another label", {}, (pair) => strangers(pair, { label: "other" })],
  [
    "an agent backs off from HashiCorp's agent with another key",
    KEY,
    (pair) => strangers(pair, { encrypt_key: btoa("fedcba9876543210"), interface: "eth0" }, THEIRS),
  ],
  [
    "a lone agent without keep_joining meets HashiCorp's after the firewall opens",
    {},
    (pair) => lateFirewall(pair, { keep_joining: false }, THEIRS),
  ],
  ...Object.entries(CASES).reverse().flatMap(([name, run]): typeof RUNS => [
    [`${name}, without a key`, {}, run],
    [`${name}, with a key`, KEY, run],
  ]),
];

Deno.test({
  name: "mDNS: agents find each other after the network has changed",
  ignore: CANNOT,
  async fn(test) {
    const results = await Promise.allSettled(RUNS.map(async ([, common, run], index) => {
      await sleep(index * START_GAP_MS);
      await using pair = new Pair(common);
      await run(pair);
    }));
    for (const [index, result] of results.entries()) {
      await test.step(RUNS[index][0], () => {
        if (result.status === "rejected") throw result.reason;
      });
    }
  },
});
