/** A simulated cluster whose members answer the doctor. Time is virtual, also for the promises of the agents. */
import type { Address } from "../../lib/base/address.ts";
import { assert } from "../../lib/base/assert.ts";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import { Keyring } from "../../lib/memberlist/network/keyring.ts";
import { ANY_HOST } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { type AgentSettings, type Member, SimAgent } from "./agent.ts";
import { LinkEffects } from "./link_effects.ts";

/** Machines that are no members at the start. */
const SPARES = 3;
/** The number of the first address that no machine has at the start. */
const FIRST_FREE_ADDRESS = 1_000;
/** systemd starts an agent again after this time. */
const RESTART_MS = 500;
/** Agents that wait for nothing but time, such as event handlers, continue after steps of this length. */
const STEP_MS = 1_000;
/** The time between two user events. Each runs the event handlers and changes the snapshots. */
const EVENT_INTERVAL_MS = 15_000;

export interface WorldOptions {
  readonly seed: number;
  readonly size: number;
  readonly isEncrypted: boolean;
}

export class DoctorWorld {
  readonly cluster: SerfCluster;
  readonly links: LinkEffects;
  /** Machines that are no members. */
  readonly spares: readonly Member[];
  readonly members: readonly Member[];
  /** The number of user events that {@linkcode beginEvents} has sent. */
  eventsSent = 0;
  readonly #seed: number;
  readonly #key: Uint8Array | undefined;
  // These four have an entry for each machine.
  readonly #settings = new Map<Member, AgentSettings>();
  readonly #agents = new Map<Member, SimAgent>();
  /** The disks with the snapshots, and those with the histories. */
  readonly #disks = new Map<Member, SimDisk>();
  readonly #histories = new Map<Member, SimDisk>();
  #freeAddress = FIRST_FREE_ADDRESS;

  constructor({ seed, size, isEncrypted }: WorldOptions) {
    this.#seed = seed;
    if (isEncrypted) this.random("key").fill(this.#key = new Uint8Array(16));
    const options = { seed, size: size + SPARES, checked: false, traced: false };
    this.cluster = new SerfCluster(options, (member) => this.#optionsOf(member));
    this.members = this.cluster.nodes.slice(0, size);
    this.spares = this.cluster.nodes.slice(size);
    this.links = new LinkEffects(this.cluster.world.faults);
    for (const { host } of this.cluster.nodes) this.links.addHost(host);
  }

  /** A sequence of random numbers that depends only on the seed and the name. */
  random(stream: string): SeededRandom {
    return new SeededRandom(this.#seed, `doctor: ${stream}`);
  }

  /** Starts machines as one cluster. */
  form(members: readonly Member[] = this.members): void {
    this.cluster.formAtOnce(members);
    for (const member of members) {
      this.#onStarted(member);
      // The member lists were written before the agents existed.
      this.agentOf(member).past.onEvent({ type: "member-join", members: member.life.serf.members() });
    }
  }

  start(member: Member, changes: Partial<AgentSettings> = {}): void {
    this.#settings.set(member, { ...this.#settingsOf(member), ...changes });
    member.start();
    this.#onStarted(member);
  }

  /** Ends an agent in an orderly way, and starts it with other settings. */
  restart(member: Member, changes: Partial<AgentSettings> = {}, awayMs = RESTART_MS): void {
    this.agentOf(member).past.onStop();
    member.shutdown();
    this.later(awayMs, () => this.start(member, changes));
  }

  /** Kills an agent. systemd starts it again. */
  crashAndRestart(member: Member, awayMs = RESTART_MS): void {
    member.crash();
    this.later(awayMs, () => this.start(member));
  }

  /** Makes the next agent of a member start without the history of the earlier ones. */
  removeHistory(member: Member): void {
    this.#histories.delete(member);
  }

  agentOf(member: Member): SimAgent {
    const agent = this.#agents.get(member);
    assert(agent !== undefined, `${member.name} has no agent`);
    return agent;
  }

  diskOf(member: Member): SimDisk {
    return diskIn(this.#disks, member);
  }

  /** An address that no machine has had. */
  freeAddress(): Address {
    const address = this.cluster.world.address(this.#freeAddress++);
    this.links.addHost(address.toString());
    return address;
  }

  /** An address that nobody has. Packets to it are lost, and not refused. */
  emptyAddress(): Address {
    const address = this.freeAddress();
    this.cluster.world.faults.cut(ANY_HOST, address.toString());
    return address;
  }

  later(delayMs: number, action: () => void): void {
    this.cluster.world.clock.arm(new Timer(action), delayMs);
  }

  /** Stops a process for a time, as SIGSTOP and a busy host do. Its agent notices the pause afterwards. */
  pause(member: Member, lengthMs: number): void {
    const { process } = member;
    const agent = this.agentOf(member);
    this.later(lengthMs, () => {
      if (process.alive) agent.onStall(lengthMs);
    });
    process.blockFor(lengthMs);
  }

  /** Lets members send user events, without end. */
  beginEvents(): void {
    const random = this.random("events");
    const send = () => {
      const { running } = this.cluster;
      const { life } = running[random.below(running.length)]!;
      if (life.serf.state === "alive") {
        life.serf.userEvent("deploy", null, false);
        this.eventsSent++;
      }
      this.later(EVENT_INTERVAL_MS, send);
    };
    this.later(EVENT_INTERVAL_MS, send);
  }

  /** Simulates some virtual time. Promises continue after each step. */
  async run(lengthMs: number, stepMs = STEP_MS): Promise<void> {
    for (let leftMs = lengthMs; leftMs > 0; leftMs -= stepMs) {
      this.cluster.runFor(Math.min(leftMs, stepMs));
      await new Promise(setImmediate);
    }
  }

  #onStarted(member: Member): void {
    const storage = diskIn(this.#histories, member).open();
    this.#agents.set(member, new SimAgent(member, this.#settingsOf(member), storage));
  }

  #settingsOf(member: Member): AgentSettings {
    const others = this.members.filter(({ name }) => name !== member.name).slice(0, 2);
    return this.#settings.get(member) ?? {
      keyring: this.#key && new Keyring([this.#key]),
      joins: others.map(({ address }) => address),
    };
  }

  #optionsOf(member: Member): SerfLifeOptions {
    const { keyring, advertise, memberlist, isHashicorp = false } = this.#settingsOf(member);
    this.#agents.delete(member);
    return {
      remembers: true,
      keyring,
      advertise,
      memberlist: isHashicorp
        ? { ...memberlist, deathWatch: false, eagerGossip: false, finalPings: false }
        : memberlist,
      storage: this.diskOf(member).open(),
      onReportRequest: isHashicorp
        ? undefined
        : (request) => this.#agents.get(member)?.answer(request) ?? null,
      onEvent: (event) => this.#agents.get(member)?.onEvent(event),
      onNameConflict: (conflict) => this.#agents.get(member)?.past.onNameConflict(conflict),
      // The agent lost the vote about its name, and ends.
      onQuit: () => this.later(0, () => this.restart(member)),
    };
  }
}

/** The disk of a member; a new one at the first call. */
function diskIn(disks: Map<Member, SimDisk>, member: Member): SimDisk {
  const disk = disks.get(member) ?? new SimDisk();
  disks.set(member, disk);
  return disk;
}
