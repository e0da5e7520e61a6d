/** mDNS discovery with HashiCorp's agents. Each test creates two connected hosts (network namespaces). This needs root. */
import { equal, ok } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { existing, OURS, THEIRS } from "../lab/binaries.ts";
import { NetworkNamespaces } from "../lab/network/namespaces.ts";
import { RunningChild } from "../support/running_child.ts";

const CANNOT = OURS === undefined || THEIRS === undefined || !existing("/sbin/ip") || Deno.uid() !== 0;

async function sees(agent: RunningChild, text: string, limitMs: number): Promise<void> {
  ok(await agent.until(text, limitMs), `it ended without ${text}:\n${agent.stdout}${agent.stderr}`);
}

/** Two connected hosts, 10.106.0.1 and 10.106.0.2. */
class Cable {
  readonly #namespaces = new NetworkNamespaces();
  readonly #agents: RunningChild[] = [];
  readonly directory = Deno.makeTempDirSync({ prefix: "serf-test-" });

  async lay(): Promise<void> {
    for (const number of [1, 2]) {
      const host = `h${number}`;
      await this.#namespaces.add(host);
      await this.#namespaces.connect(host, `10.106.0.${number}/24`, `fd06::${number}/64`);
      // HashiCorp's agents panic without a route to the multicast group.
      await this.ip(number, "route add default dev eth0");
    }
  }

  async ip(number: number, args: string): Promise<void> {
    const [program, ...prefix] = this.#namespaces.prefixFor(`h${number}`);
    const { code, stderr } = await runCommand(program, [...prefix, "ip", ...args.split(" ")]);
    equal(code, 0, stderr);
  }

  /** Starts an agent with `-discover`. */
  async agent(binary: string, number: number, name: string, args: string[], bind = `10.106.0.${number}`) {
    const [program, ...prefix] = this.#namespaces.prefixFor(`h${number}`);
    const line = [...prefix, binary, "agent", `-node=${name}`, `-bind=${bind}`, ...args];
    const agent = new RunningChild(program, line, this.directory);
    this.#agents.push(agent);
    await sees(agent, "Serf agent running!", 15_000);
    return agent;
  }

  async cut(): Promise<void> {
    for (const agent of this.#agents) await agent.kill();
    await this.#namespaces[Symbol.asyncDispose]();
    await Deno.remove(this.directory, { recursive: true });
  }
}

function testCable(name: string, run: (cable: Cable) => Promise<void>): void {
  Deno.test({
    name,
    ignore: CANNOT,
    fn: async () => {
      const cable = new Cable();
      try {
        await cable.lay();
        await run(cable);
      } finally {
        await cable.cut();
      }
    },
  });
}

testCable("mDNS: this agent finds HashiCorp's agent, and joins it", async (cable) => {
  const theirs = await cable.agent(THEIRS!, 1, "theirs", ["-discover=clu", "-iface=eth0"]);
  await sees(theirs, "agent.mdns: Joined 1 hosts", 10_000);
  const ours = await cable.agent(OURS!, 2, "ours", ["-discover=clu", "-iface=eth0"]);
  await sees(ours, "                   mDNS cluster: clu\n", 5_000);
  await sees(ours, "[INFO] agent.mdns: Joined 2 hosts", 10_000);
  await sees(ours, "EventMemberJoin: theirs 10.106.0.1", 5_000);
  await sees(theirs, "EventMemberJoin: ours 10.106.0.2", 5_000);
});

testCable("mDNS: HashiCorp's agent finds this agent, and joins it", async (cable) => {
  const ours = await cable.agent(OURS!, 2, "ours", ["-discover=clu"]);
  await sees(ours, "[INFO] agent.mdns: Joined 1 hosts", 10_000);
  const theirs = await cable.agent(THEIRS!, 1, "theirs", ["-discover=clu", "-iface=eth0"]);
  await sees(theirs, "agent.mdns: Joined 2 hosts", 10_000);
  await sees(ours, "EventMemberJoin: theirs 10.106.0.1", 5_000);
});

testCable("mDNS: agents with different cluster names do not join each other", async (cable) => {
  const ours = await cable.agent(OURS!, 2, "ours", ["-discover=one"]);
  const theirs = await cable.agent(THEIRS!, 1, "theirs", ["-discover=two", "-iface=eth0"]);
  await sees(theirs, "agent.mdns: Joined 1 hosts", 10_000);
  await sees(ours, "agent.mdns: Joined 1 hosts", 10_000);
  equal(ours.stdout.includes("theirs"), false);
});

testCable("mDNS: two agents on one host find each other, even with IPv4 disabled", async (cable) => {
  const own = "-mdns-iface=eth0";
  const first = await cable.agent(OURS!, 1, "first", ["-discover=clu", own]);
  await sees(first, "agent.mdns: Joined 1 hosts", 10_000);
  const second = await cable.agent(
    OURS!,
    1,
    "second",
    ["-discover=clu", own, "-mdns-disable-ipv4", "-rpc-addr=127.0.0.1:7374"],
    "10.106.0.1:7947",
  );
  await sees(second, "agent.mdns: Joined 2 hosts", 10_000);
  const third = await cable.agent(OURS!, 2, "third", ["-discover=clu", "-mdns-disable-ipv4"], "[fd06::2]");
  await sees(third, "agent.mdns: Joined 3 hosts", 10_000);
  await sees(third, "EventMemberJoin: first 10.106.0.1", 5_000);
});

testCable("mDNS: two agents without IPv6 find each other after both get new addresses", async (cable) => {
  const args = ["-discover=clu", "-mdns-disable-ipv6"];
  const one = await cable.agent(OURS!, 1, "one", args, "0.0.0.0");
  const two = await cable.agent(OURS!, 2, "two", args, "0.0.0.0");
  await sees(one, "EventMemberJoin: two 10.106.0.2", 10_000);
  for (const number of [1, 2]) await cable.ip(number, "-4 address flush dev eth0");
  for (const number of [1, 2]) await cable.ip(number, `address add 10.107.0.${number}/24 dev eth0`);
  await sees(one, "EventMemberJoin: two 10.107.0.2", 150_000);
  await sees(two, "EventMemberJoin: one 10.107.0.1", 10_000);
});
