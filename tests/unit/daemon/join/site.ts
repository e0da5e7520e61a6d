/** Whole agents and members of the library in one simulated network, with a DNS and a `join_command` that tests control. */
import { Agent } from "../../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../../lib/agent/config/agent_config.ts";
import { Address } from "../../../../lib/base/address.ts";
import type { TransportSink } from "../../../../lib/base/ports.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { TransportCounters } from "../../../../lib/base/transport_counters.ts";
import { runAgent } from "../../../../lib/daemon/run_agent.ts";
import { SignalWatch } from "../../../../lib/daemon/signals.ts";
import { type Member, startMember } from "../../../../lib/library/member.ts";
import type { MemberOptions } from "../../../../lib/library/member_options.ts";
import type { GossipTransport, InterfaceAddress, ScriptOptions } from "../../../../lib/platform/platform.ts";
import { sleep } from "../../../../lib/support/timing.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SimNetwork, type SimTransport } from "../../../../lib/sim/sim_network.ts";
import { FakePlatform, settle } from "../../../support/fakes/platform.ts";

const PORT = 7946;

export class Site {
  readonly network = new SimNetwork(new SimClock(), 1);
  /** The IP addresses of each name. A command prints those of the name that is its text. */
  readonly dns: Record<string, string[]> = {};
  /** A lookup of these names fails after 20 s. */
  readonly silentNames = new Set<string>();
  /** The host of each lookup, and of each run of a command. */
  readonly questions: string[] = [];

  async run(seconds: number): Promise<void> {
    for (let step = 0; step < 5 * seconds; step++) {
      await settle();
      this.network.clock.runFor(200);
    }
    await settle();
  }

  /** Runs `serf agent` on a new host. */
  async agent(nodeName: string, ip: string, flags: CommandLine = {}, host = new Host(this, ip)) {
    const { create } = Agent;
    const created = Promise.withResolvers<Agent>();
    // runAgent() keeps its agent to itself.
    Agent.create = async (...args) => {
      const agent = await create(...args);
      created.resolve(agent);
      return agent;
    };
    void runAgent({ nodeName, ...flags }, host, new SignalWatch(host));
    const agent = await created.promise.finally(() => Agent.create = create);
    await this.run(0.2);
    const alive = () => agent.members().filter(({ name }) => agent.serf.memberlist.liveNode(name));
    return { agent, host, names: () => alive().map(({ name }) => name).sort().join(" ") };
  }

  /** Starts a member of the library on a new host. */
  async member(
    name: string,
    ip: string,
    options: MemberOptions = {},
    host = new Host(this, ip),
  ): Promise<{ member: Member; host: Host }> {
    const starting = startMember({ name, log: () => {}, ...options }, host);
    await this.run(3.2);
    return { member: await starting, host };
  }

  /** Separates the hosts of each group from those of the others. */
  split(...groups: string[][]): void {
    this.network.faults.partition(groups.map((group) => group.map((ip) => `${ip}:${PORT}`)));
  }
}

/** A host with one address on eth0, which has the default route. */
export class Host extends FakePlatform {
  override readonly random: SeededRandom;
  addresses: InterfaceAddress[];
  /** Replaces the records of the site for this host. */
  ownDns: Record<string, string[]> | undefined = undefined;
  readonly #site: Site;
  #ip: string;
  #sockets: SimTransport | undefined;
  #sink: TransportSink | undefined;
  #isWildcard = false;

  constructor(site: Site, ip: string) {
    super({ network: site.network, defaultInterface: "eth0" });
    this.random = new SeededRandom(1, ip);
    this.addresses = [{ interfaceName: "eth0", host: ip, prefixLength: 24 }];
    this.#site = site;
    this.#ip = ip;
  }

  override interfaces = (): InterfaceAddress[] => this.addresses;

  /** Gives eth0 another address. Nothing reaches the old one any more, and nothing leaves from there. */
  renumber(ip: string, peers: readonly string[]): void {
    for (const peer of peers) {
      this.network.faults.cut(`${this.#ip}:${PORT}`, `${peer}:${PORT}`);
      this.network.faults.cut(`${peer}:${PORT}`, `${this.#ip}:${PORT}`);
    }
    this.addresses = this.addresses.map((entry) => entry.host === this.#ip ? { ...entry, host: ip } : entry);
    this.#ip = ip;
    if (this.#isWildcard) this.#listen(ip);
  }

  override bindGossip(host: string): Promise<GossipTransport> {
    this.#isWildcard = host === "0.0.0.0";
    this.#listen(this.#ip);
    return Promise.resolve({
      bound: Address.fromHost(host, PORT),
      counters: new TransportCounters(),
      start: (sink) => this.#sockets!.start(this.#sink = sink),
      sendPacket: (...args) => this.#sockets!.sendPacket(...args),
      openExchange: (...args) => this.#sockets!.openExchange(...args),
      rebind: (ip) => this.#listen(ip),
      close: () => this.#sockets!.close(),
    });
  }

  override async resolveHost(name: string): Promise<string[]> {
    this.#site.questions.push(this.#ip);
    if (this.#site.silentNames.has(name)) await sleep(this.clock, 20_000);
    const found = (this.ownDns ?? this.#site.dns)[name];
    if (found === undefined) throw new Error(`lookup ${name}: no such host`);
    return found;
  }

  override resolveService(name: string) {
    return Promise.resolve(this.#site.dns[name]!.map((host) => ({ host, port: PORT })));
  }

  override async runScript(text: string, { onOutput }: ScriptOptions) {
    onOutput(new TextEncoder().encode((await this.resolveHost(text)).join("\n")));
    return { failure: undefined, inputFailure: undefined };
  }

  #listen(ip: string): void {
    this.#sockets = this.network.attach(Address.fromHost(ip, PORT));
    if (this.#sink !== undefined) this.#sockets.start(this.#sink);
  }
}
