/** A simulated machine whose process can exit and restart. Each run of the process is called a "life". */
import type { Address } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import type { JoinFailure } from "../base/errors.ts";
import type { CorePorts, LogLevel } from "../base/ports.ts";
import { SeededRandom } from "../base/seeded_random.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import { ANY_HOST } from "./faults.ts";
import type { RecordWatcher } from "./shared_records.ts";
import { SimLogger } from "./sim_logger.ts";
import type { SimTransport } from "./sim_network.ts";
import { SimProcess } from "./sim_process.ts";
import type { SimWorld } from "./sim_world.ts";

/** An event that a simulated node has recorded. Its type is `"join"`, `"member-failed"`, `"user"`, ... */
export interface SimEvent {
  /** The virtual time of the event. */
  readonly atMs: number;
  readonly type: string;
  /** The name of the node, user event or query that the event is about. For `"message"`, the text of the message. */
  readonly subject: string;
}

/** The software that a simulated node runs: Serf, or only memberlist. Each start of the node creates a new object. */
export interface SimLife {
  /** Also receives packets and requests. */
  readonly memberlist: Memberlist;
  /** True if the node has shut itself down. Its state is then not checked any more. */
  readonly quit?: boolean;
  start(): void;
  /** Stops the node without telling the other members. */
  stop(): void;
  join(
    addresses: readonly Address[],
    done: (contacted: number, failures: readonly JoinFailure[]) => void,
  ): void;
  leave(done: (error?: Error) => void): void;
}

/** Creates the software that a node runs: Serf, or only memberlist. Called at each start of the node. */
export type LifeFactory<L extends SimLife> = (node: SimNode<L>, ports: CorePorts) => L;

/**
 * How long a container's network outlives its process. During this time, the network refuses connections. After that,
 * it drops all packets.
 */
const NETWORK_OUTLIVES_MS = 20;

/** The process of a slow node is blocked for `blockedMs`, runs for `runningMs`, and is then blocked again. */
export interface SlowSchedule {
  readonly blockedMs: number;
  readonly runningMs: number;
  /** True if the blocked process still handles timers, so that only packets wait. @default {false} */
  readonly timersRun?: boolean;
}

/**
 * A simulated machine. Each start creates a new process, new sockets and new random numbers. The node keeps its events
 * and log lines.
 */
export class SimNode<L extends SimLife> {
  readonly #world: SimWorld;
  readonly #makeLife: LifeFactory<L>;
  readonly #stream: string;
  #life: L | undefined = undefined;
  #transport: SimTransport | undefined = undefined;
  #process: SimProcess;
  #lives = 0;
  #slow: Timer | undefined = undefined;
  readonly logger: SimLogger;
  // The events since the last call of clearEvents(). The duration of the simulation limits their number.
  readonly #events: SimEvent[] = [];
  /** Called after each recorded event, for example to check rules. */
  onEvent: ((event: SimEvent) => void) | undefined = undefined;
  /** Called after each change of the node table. Set it before the node starts. */
  onNodeChange: RecordWatcher | undefined = undefined;
  #onHandled: (() => void) | undefined = undefined;
  #restoreNetwork: () => void = () => {};
  /** The node's address. A change takes effect the next time the node starts. */
  address: Address;

  /** @param stream names the node's random number stream. Two nodes with the same name need different streams. */
  constructor(
    world: SimWorld,
    readonly name: string,
    address: Address,
    makeLife: LifeFactory<L>,
    logLevel: LogLevel,
    stream = name,
  ) {
    this.#world = world;
    this.#makeLife = makeLife;
    this.#stream = stream;
    this.address = address;
    this.#process = new SimProcess(world.clock);
    this.logger = new SimLogger(world.clock, logLevel);
  }

  get running(): boolean {
    return this.#life !== undefined;
  }

  /** The running instance of Serf or memberlist. @throws {AssertionError} if the node is not running. */
  get life(): L {
    assert(this.#life !== undefined, `${this.name} is not running`);
    return this.#life;
  }

  get memberlist(): Memberlist {
    return this.life.memberlist;
  }

  /** The current process, or the previous one if the node is not running. */
  get process(): SimProcess {
    return this.#process;
  }

  /** Number of times that the node was started. */
  get lives(): number {
    return this.#lives;
  }

  /** The name that {@linkcode Faults} uses for this node. */
  get host(): string {
    return this.address.toString();
  }

  /**
   * Called after each start of the node, and each time its process has handled a packet, a request or a timer. A
   * restart does not remove the listener.
   */
  set onHandled(listener: () => void) {
    this.#onHandled = listener;
    this.#process.onHandledListener = listener;
  }

  start(): void {
    assert(this.#life === undefined, `${this.name} runs already`);
    this.#restoreNetwork();
    this.#restoreNetwork = () => {};
    const process = new SimProcess(this.#world.clock);
    this.#process = process;
    process.onHandledListener = this.#onHandled;
    const stream = this.#lives === 0 ? this.#stream : `${this.#stream}#${this.#lives}`;
    this.#lives++;
    this.#transport = this.#world.network.attach(this.address, process);
    this.#life = this.#makeLife(this, {
      clock: process,
      random: new SeededRandom(this.#world.seed, stream),
      transport: this.#transport,
      logger: this.logger,
      createRecords: this.#world.recordsOf(this.name, this.onNodeChange),
    });
    this.#transport.start(this.life.memberlist);
    this.life.start();
    this.#onHandled?.();
  }

  /** Kills the process, like `kill -9`. */
  crash(): void {
    this.#end();
  }

  /**
   * Simulates a container crash: the process exits, and its network disappears {@linkcode NETWORK_OUTLIVES_MS} later.
   * Until then, the network refuses packets and connections. After that, it drops them until the node starts again.
   */
  crashWithNetwork(): void {
    const { host } = this;
    const { clock, faults } = this.#world;
    const vanish = new Timer(() => {
      faults.cut(host, ANY_HOST);
      faults.cut(ANY_HOST, host);
    });
    this.crash();
    clock.arm(vanish, NETWORK_OUTLIVES_MS);
    this.#restoreNetwork = () => {
      clock.disarm(vanish);
      faults.repair(host, ANY_HOST);
      faults.repair(ANY_HOST, host);
    };
  }

  /** Stops the process cleanly, but without telling the other members. */
  shutdown(): void {
    this.life.stop();
    this.#end();
  }

  crashAndRestart(downMs: number, then: () => void = () => {}): void {
    this.crash();
    this.#world.clock.arm(
      new Timer(() => {
        this.start();
        then();
      }),
      downMs,
    );
  }

  /**
   * Makes the node slow by blocking its process now and then periodically, until {@linkcode endSlow} is called or the
   * process exits.
   */
  beginSlow(schedule: SlowSchedule): void {
    this.endSlow();
    const timer = new Timer(() => {
      if (schedule.timersRun === true) this.#process.delayPacketsFor(schedule.blockedMs);
      else this.#process.blockFor(schedule.blockedMs);
      this.#world.clock.arm(timer, schedule.blockedMs + schedule.runningMs);
    });
    this.#slow = timer;
    this.#world.clock.arm(timer, 0);
  }

  endSlow(): void {
    if (this.#slow !== undefined) this.#world.clock.disarm(this.#slow);
    this.#slow = undefined;
  }

  /** The recorded events, oldest first, including events from before a restart. */
  get events(): readonly SimEvent[] {
    return this.#events;
  }

  /** Number of recorded events of a type. If `subject` is given, only events about it count. */
  countEvents(type: string, subject?: string): number {
    let count = 0;
    for (const event of this.#events) {
      if (event.type === type && (subject === undefined || event.subject === subject)) count++;
    }
    return count;
  }

  clearEvents(): void {
    this.#events.length = 0;
  }

  /** Records an event of this node, with the virtual time. */
  record(type: string, subject: string): void {
    const event = { atMs: this.#world.clock.nowMs(), type, subject };
    this.#events.push(event);
    const trace = this.#world.trace;
    trace.text(this.name);
    trace.text(type);
    trace.text(subject);
    trace.float(event.atMs);
    this.onEvent?.(event);
  }

  #end(): void {
    assert(this.#life !== undefined, `${this.name} is not running`);
    this.endSlow();
    this.#process.kill();
    this.#transport!.close();
    this.#life = undefined;
  }
}
