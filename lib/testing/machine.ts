/** A simulated machine, which lets a member run on virtual time without real sockets, files or timers. */
import type { Address } from "../base/address.ts";
import { TransportError } from "../base/errors.ts";
import { SeededRandom } from "../base/seeded_random.ts";
import { TransportCounters } from "../base/transport_counters.ts";
import { LIBRARY_STREAMS_MAX } from "../base/transport_limits.ts";
import type { LibraryPlatform } from "../library/library_platform.ts";
import type { GossipTransport } from "../platform/platform.ts";
import type { SimTransport } from "../sim/sim_network.ts";
import { SimProcess } from "../sim/sim_process.ts";
import { SimDisk } from "../sim/sim_storage.ts";
import type { SimWorld } from "../sim/sim_world.ts";

/** A machine that runs one process at a time. Its name, address and files outlive the process. */
export class Machine {
  readonly address: Address;
  readonly #world: SimWorld;
  // The machine's simulated files, keyed by path. Each file has its own simulated disk.
  readonly #disks = new Map<string, SimDisk>();
  #process: SimProcess | undefined = undefined;
  #transport: SimTransport | undefined = undefined;
  #lives = 0;

  /** @param index the machine's index in the network, which determines its address. */
  constructor(world: SimWorld, readonly name: string, index: number) {
    this.#world = world;
    this.address = world.address(index);
  }

  /**
   * Starts a new process, after killing any previous process.
   * @param onBound called when the member opens its sockets.
   * @returns the simulated platform APIs for running a member in the new process.
   */
  boot(onBound: () => void = () => {}): LibraryPlatform {
    this.crash();
    const process = new SimProcess(this.#world.clock);
    this.#process = process;
    return {
      clock: process,
      isTimeVirtual: true,
      random: new SeededRandom(this.#world.seed, `${this.name}#${this.#lives++}`),
      hostname: () => this.name,
      interfaces: () => [{ interfaceName: "eth0", host: this.address.host, prefixLength: 8 }],
      resolveHost: (host) => refuse(new Error(`lookup ${host}: no such host`)),
      resolveService: (name) => refuse(new Error(`lookup ${name}: no SRV records`)),
      bindGossip: () =>
        settled(() => {
          onBound();
          return this.#bind(process);
        }),
      openStorage: (path) => settled(() => this.#disk(path).open()),
      dialStream: (host, port) =>
        refuse(new TransportError("refused", `dial tcp ${host}:${port}: connect: connection refused`)),
      dialUnix: (path) =>
        refuse(new TransportError("refused", `dial unix ${path}: connect: no such file or directory`)),
    };
  }

  /** Kills the process, like `kill -9`. Does nothing if no process is running. */
  crash(): void {
    this.#process?.kill();
    this.#transport?.close();
    this.#process = undefined;
    this.#transport = undefined;
    // Reopen each file to invalidate the old process's handle. As in a real crash, pending writes are lost.
    for (const disk of this.#disks.values()) disk.open();
  }

  /** True if a member is listening for packets on this machine. */
  get isListening(): boolean {
    return this.#world.network.host(this.address).receiver !== undefined;
  }

  /** Attaches a process to the network. All members can use the same port, because each has its own machine. */
  #bind(process: SimProcess): GossipTransport {
    this.#transport = this.#world.network.attach(this.address, process, LIBRARY_STREAMS_MAX);
    // These counters stay at 0, because the simulator only counts packets for the network as a whole.
    return Object.assign(this.#transport, { counters: new TransportCounters() });
  }

  #disk(path: string): SimDisk {
    const disk = this.#disks.get(path) ?? new SimDisk();
    this.#disks.set(path, disk);
    return disk;
  }
}

/** Returns a rejected promise for a DNS lookup or RPC connection. Simulated members need neither. */
function refuse(error: Error): Promise<never> {
  return Promise.reject(error);
}

/** Calls `work` synchronously and wraps its result or error in a promise. */
function settled<T>(work: () => T): Promise<T> {
  return new Promise((resolve) => resolve(work()));
}
