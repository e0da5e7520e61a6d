/** A simulated cluster of whole agents. Time is virtual, also for the promises of the agents. */
import type { Address } from "../../../lib/base/address.ts";
import { assert } from "../../../lib/base/assert.ts";
import { encodeBase64 } from "../../../lib/base/base64.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import { ANY_HOST } from "../../../lib/sim/faults.ts";
import { SerfLife } from "../../../lib/sim/serf_life.ts";
import { SimNode } from "../../../lib/sim/sim_node.ts";
import { SimWorld } from "../../../lib/sim/sim_world.ts";
import { LinkEffects } from "./link_effects.ts";
import { Machine, type Options } from "./machine.ts";
import { APP_PORT, DEPLOY, NOTIFY } from "./process_platform.ts";

export const SNAPSHOT_PATH = "/var/lib/serf/snapshot";
const HISTORY_PATH = "/var/lib/serf/history";
export const KEYRING_PATH = "/var/lib/serf/keyring";

/** The file of the service `web`, and its content. */
export const WEB_FILE = "web.json";
export const WEB_CHECK = { tags: { web: `${APP_PORT}` }, tcp: `127.0.0.1:${APP_PORT}` };
export const WEB_HANDLER = { command: DEPLOY, events: ["user:deploy"], drain: "2s", retained: true };

/** Machines that are no members at the start. */
const SPARES = 3;
/** The number of the first address that no machine has at the start. */
const FIRST_FREE_ADDRESS = 1_000;
/** systemd starts an agent again after this time. */
const RESTART_MS = 500;
/** The promises of the agents continue after steps of this length, or of the next one while somebody waits for them. */
const STEP_MS = 200;
const FINE_STEP_MS = 5;
/** The time between two user events. Each runs an event handler and changes the snapshots. */
const EVENT_INTERVAL_MS = 15_000;
/** The time in which new agents join each other, and in which they run their first deployment. */
const SETTLE_MS = 10_000;

export interface WorldOptions {
  readonly seed: number;
  readonly size: number;
  readonly isEncrypted: boolean;
  /** True if each machine has the service `web`, with a check and a handler that deploys it. @default {false} */
  readonly hasServices?: boolean;
}

export class DoctorWorld extends SimWorld {
  readonly links: LinkEffects = new LinkEffects(this.faults);
  readonly members: readonly Machine[];
  /** Machines that are no members. */
  readonly spares: readonly Machine[];
  /** The members and the spares. */
  readonly machines: readonly Machine[];
  /** The number of user events that {@linkcode beginEvents} has sent. */
  eventsSent = 0;
  readonly #key: Uint8Array | undefined;
  readonly #hasServices: boolean;
  /** The starts of agents that have begun in this step. */
  readonly #starts: Promise<void>[] = [];
  #freeAddress = FIRST_FREE_ADDRESS;

  constructor({ seed, size, isEncrypted, hasServices = false }: WorldOptions) {
    super(seed, "ipv4", false);
    this.#hasServices = hasServices;
    if (isEncrypted) this.random("key").fill(this.#key = new Uint8Array(16));
    this.machines = Array.from(
      { length: size + SPARES },
      (_, i) => new Machine(this, `n${i}`, this.address(i)),
    );
    this.members = this.machines.slice(0, size);
    this.spares = this.machines.slice(size);
    for (const machine of this.machines) {
      this.links.addHost(machine.host);
      this.#install(machine);
    }
  }

  /** A sequence of random numbers that depends only on the seed and the name. */
  random(stream: string): SeededRandom {
    return new SeededRandom(this.seed, `doctor: ${stream}`);
  }

  named(name: string): Machine {
    const machine = this.machines.find((each) => each.name === name);
    assert(machine !== undefined, `there is no machine ${name}`);
    return machine;
  }

  /** Starts machines as one cluster. With services, they then run the retained version `v1`. */
  async form(machines: readonly Machine[] = this.members): Promise<void> {
    for (const machine of machines) this.start(machine, { retry_join: seedsFor(machine, machines) });
    await this.run(SETTLE_MS);
    if (!this.#hasServices) return;
    await this.until(machines[0]!.agent.deployments.retained.send("deploy", new TextEncoder().encode("v1")));
    await this.run(SETTLE_MS);
  }

  /** The agent runs before any more time passes. @param changes to its configuration. */
  start(machine: Machine, changes: Options = {}): void {
    machine.configure(changes);
    this.#starts.push(
      machine.start().then(() => {
        const { agent } = machine;
        // An agent that loses the vote about its name ends, and systemd starts it again.
        void agent.finished.then(() => agent.hasLostName && this.restart(machine));
      }),
    );
  }

  /** Ends an agent in an orderly way, and starts it with a changed configuration. */
  restart(machine: Machine, changes: Options = {}, awayMs = RESTART_MS): void {
    machine.shutdown();
    this.later(awayMs, () => this.start(machine, changes));
  }

  /** Kills an agent. systemd starts it again. */
  crashAndRestart(machine: Machine, awayMs = RESTART_MS): void {
    machine.crash();
    this.later(awayMs, () => this.start(machine));
  }

  /** Starts a second machine with the name of `original`. */
  startTwin(original: Machine): void {
    const twin = new Machine(this, original.name, this.freeAddress());
    this.#install(twin);
    this.start(twin);
  }

  /** Replaces an agent by a member that behaves like HashiCorp's: it gives no reports, and has no death watch. */
  replaceByHashicorp(machine: Machine, awayMs = RESTART_MS): void {
    const options = {
      keyring: this.#key && new Keyring([this.#key]),
      memberlist: { deathWatch: false, eagerGossip: false, finalPings: false },
      storage: machine.disks.get(SNAPSHOT_PATH)!.open(),
    };
    const { name, address } = machine;
    const node: SimNode<SerfLife> = new SimNode(
      this,
      name,
      address,
      (_, ports) => new SerfLife(node, ports, options),
      LogLevel.error,
    );
    machine.shutdown();
    this.later(awayMs, () => node.start());
  }

  /** Makes the next agent of a machine start without the history of the earlier ones. */
  removeHistory(machine: Machine): void {
    machine.disks.delete(HISTORY_PATH);
  }

  /** An address that no machine has had. */
  freeAddress(): Address {
    const address = this.address(this.#freeAddress++);
    this.links.addHost(address.toString());
    return address;
  }

  /** An address that nobody has. Packets to it are lost, and not refused. */
  emptyAddress(): Address {
    const address = this.freeAddress();
    this.faults.cut(ANY_HOST, address.toString());
    return address;
  }

  later(delayMs: number, action: () => void): void {
    this.clock.arm(new Timer(action), delayMs);
  }

  /** Stops a process for a time, as SIGSTOP and a busy host do. Its agent notices the pause afterwards. */
  pause({ platform, process }: Machine, lengthMs: number): void {
    this.later(lengthMs, () => {
      if (process.alive) platform.stall(lengthMs);
    });
    process.blockFor(lengthMs);
  }

  /** Lets members send user events, without end. Each has its number as its payload. */
  beginEvents(): void {
    const random = this.random("events");
    const send = () => {
      const running = this.machines.filter(({ running }) => running);
      const { agent } = running[random.below(running.length)]!;
      if (agent.serf.state === "alive") {
        this.eventsSent++;
        agent.userEvent("notify", new TextEncoder().encode(`${this.eventsSent}`), false);
      }
      this.later(EVENT_INTERVAL_MS, send);
    };
    this.later(EVENT_INTERVAL_MS, send);
  }

  /** Simulates some virtual time. Promises continue after each step. */
  async run(lengthMs: number, stepMs = STEP_MS): Promise<void> {
    for (let leftMs = lengthMs; leftMs > 0; leftMs -= stepMs) {
      this.beforeStep();
      await Promise.all(this.#starts.splice(0));
      this.clock.runFor(Math.min(leftMs, stepMs));
      await new Promise(setImmediate);
    }
  }

  protected beforeStep(): void {}

  /** Lets the time pass until `work` has ended. @returns undefined after `limitMs`. */
  async until<T>(work: Promise<T>, limitMs = 600_000): Promise<T | undefined> {
    let isOver = false;
    const end = () => isOver = true;
    work.then(end, end);
    for (let ms = 0; !isOver && ms < limitMs; ms += FINE_STEP_MS) await this.run(FINE_STEP_MS);
    return isOver ? await work : undefined;
  }

  /** Writes the files of a new machine. */
  #install(machine: Machine): void {
    if (this.#key !== undefined) machine.files.set(KEYRING_PATH, JSON.stringify([encodeBase64(this.#key)]));
    machine.configure({
      snapshot_path: SNAPSHOT_PATH,
      history_path: HISTORY_PATH,
      keyring_file: this.#key && KEYRING_PATH,
      retry_join: seedsFor(machine, this.members),
      rejoin_after_leave: true,
      rpc_auth: "a token for the lab",
      event_handlers: [`user:notify=${NOTIFY}`],
    });
    if (this.#hasServices) {
      machine.configure({ checks: [WEB_CHECK], event_handlers: [WEB_HANDLER] }, WEB_FILE);
    }
  }
}

/** The addresses that a machine joins. */
function seedsFor({ name }: Machine, cluster: readonly Machine[]): string[] {
  return cluster.filter((other) => other.name !== name).slice(0, 2).map(({ host }) => host);
}
