/**
 * mDNS discovery with HashiCorp's agents. Each test creates two hosts (network namespaces) and a link between them (a
 * veth pair). This needs root.
 */
import { equal, ok } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { RunningChild } from "../support/running_child.ts";

const IP = ["/usr/sbin/ip", "/sbin/ip", "/usr/bin/ip"].find((path) => {
  try {
    return Deno.statSync(path).isFile;
  } catch {
    return false;
  }
});
const CANNOT = OURS === undefined || THEIRS === undefined || IP === undefined || Deno.uid() !== 0;

async function ip(line: string): Promise<void> {
  const { code, stderr } = await runCommand(IP!, line.split(" "));
  equal(code, 0, `ip ${line}: ${stderr}`);
}

async function sees(agent: RunningChild, text: string, limitMs: number): Promise<void> {
  ok(await agent.until(text, limitMs), `it ended without ${text}:\n${agent.stdout}${agent.stderr}`);
}

/** Two connected hosts, 10.106.0.1 and 10.106.0.2. */
class Cable {
  readonly #id = Math.random().toString(36).slice(2, 7);
  readonly #agents: RunningChild[] = [];
  readonly directory = Deno.makeTempDirSync({ prefix: "serf-test-" });

  host(number: number): string {
    return `serf-${this.#id}-${number}`;
  }

  interfaceOf(number: number): string {
    return `v${this.#id}${number}`;
  }

  async lay(): Promise<void> {
    for (const number of [1, 2]) await ip(`netns add ${this.host(number)}`);
    await ip(
      `link add ${this.interfaceOf(1)} netns ${this.host(1)} type veth peer name ${
        this.interfaceOf(2)
      } netns ` +
        this.host(2),
    );
    for (const number of [1, 2]) {
      const [host, cable] = [this.host(number), this.interfaceOf(number)];
      await ip(`-n ${host} addr add 10.106.0.${number}/24 dev ${cable}`);
      await ip(`-n ${host} addr add fd06::${number}/64 dev ${cable} nodad`);
      await ip(`-n ${host} link set lo up`);
      await ip(`-n ${host} link set ${cable} up`);
      // HashiCorp's agents panic without a route to the multicast group.
      await ip(`-n ${host} route add default dev ${cable}`);
    }
  }

  /** Starts an agent with `-discover`. */
  async agent(binary: string, number: number, name: string, args: string[], bind = `10.106.0.${number}`) {
    const line = [
      "netns",
      "exec",
      this.host(number),
      binary,
      "agent",
      `-node=${name}`,
      `-bind=${bind}`,
      ...args,
    ];
    const agent = new RunningChild(IP!, line, this.directory);
    this.#agents.push(agent);
    await sees(agent, "Serf agent running!", 15_000);
    return agent;
  }

  async cut(): Promise<void> {
    for (const agent of this.#agents) await agent.kill();
    for (const number of [1, 2]) await runCommand(IP!, ["netns", "del", this.host(number)]);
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
  const theirs = await cable.agent(THEIRS!, 1, "theirs", ["-discover=clu", `-iface=${cable.interfaceOf(1)}`]);
  await sees(theirs, "agent.mdns: Joined 1 hosts", 10_000);
  const ours = await cable.agent(OURS!, 2, "ours", ["-discover=clu", `-iface=${cable.interfaceOf(2)}`]);
  await sees(ours, "                   mDNS cluster: clu\n", 5_000);
  await sees(ours, "[INFO] agent.mdns: Joined 2 hosts", 10_000);
  await sees(ours, "EventMemberJoin: theirs 10.106.0.1", 5_000);
  await sees(theirs, "EventMemberJoin: ours 10.106.0.2", 5_000);
});

testCable("mDNS: HashiCorp's agent finds this agent, and joins it", async (cable) => {
  const ours = await cable.agent(OURS!, 2, "ours", ["-discover=clu"]);
  await sees(ours, "[INFO] agent.mdns: Joined 1 hosts", 10_000);
  const theirs = await cable.agent(THEIRS!, 1, "theirs", ["-discover=clu", `-iface=${cable.interfaceOf(1)}`]);
  await sees(theirs, "agent.mdns: Joined 2 hosts", 10_000);
  await sees(ours, "EventMemberJoin: theirs 10.106.0.1", 5_000);
});

testCable("mDNS: agents with different cluster names do not join each other", async (cable) => {
  const ours = await cable.agent(OURS!, 2, "ours", ["-discover=one"]);
  const theirs = await cable.agent(THEIRS!, 1, "theirs", ["-discover=two", `-iface=${cable.interfaceOf(1)}`]);
  await sees(theirs, "agent.mdns: Joined 1 hosts", 10_000);
  await sees(ours, "agent.mdns: Joined 1 hosts", 10_000);
  equal(ours.stdout.includes("theirs"), false);
});

testCable("mDNS: two agents on one host find each other, also over IPv6 only", async (cable) => {
  const own = `-mdns-iface=${cable.interfaceOf(1)}`;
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
