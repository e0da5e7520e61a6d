/** A simulated network for testing programs that use the library. */
import { loadRe2 } from "../support/regex/re2_engine.ts";
import { type Member, startMember } from "../library/member.ts";
import type { MemberOptions } from "../library/member_options.ts";
import { checkOptions } from "../library/option_checks.ts";
import { SimWorld } from "../sim/sim_world.ts";
import { HangHint } from "./hang_hint.ts";
import { Machine } from "./machine.ts";
import { VirtualTime } from "./virtual_time.ts";

/**
 * Timeout for new members to discover their peers, in virtual time. On a healthy network, discovery takes only a few
 * milliseconds.
 */
const START_MS = 60_000;

/** A member and everything needed to restart it. */
interface Seat {
  readonly machine: Machine;
  readonly options: MemberOptions;
  /** Undefined until the member has started. */
  member?: Member | undefined;
}

/**
 * An in-memory network for tests. The members are real, but packets, time and files are simulated. Time is virtual: it
 * advances when the test calls {@linkcode run} or {@linkcode until}, and simulating ten seconds takes only a few
 * milliseconds. Runs with the same seed are identical.
 *
 * @example Counting live members during a network partition
 * ```ts
 * import assert from "node:assert/strict";
 * import type { Cluster } from "serf-agent";
 * import { TestNetwork } from "serf-agent/testing";
 *
 * // The program under test takes a `Cluster`.
 * const countLive = async (cluster: Cluster) =>
 *   (await cluster.members()).filter((member) => member.status === "alive").length;
 *
 * const network = new TestNetwork();
 * const [a, b] = await network.start("a", "b", { name: "c", tags: { role: "web" } });
 * assert.equal(await countLive(a), 3);
 *
 * network.cut(["a", "c"], ["b"]);
 * await network.run(20_000);
 * assert.deepEqual([await countLive(a), await countLive(b)], [2, 1]);
 *
 * network.heal();
 * await network.until(async () => await countLive(b) === 3);
 *
 * // `leave` waits for other members, so wrap it in `until`, which advances virtual time.
 * // A plain `await b.leave()` would hang and print a hint.
 * await network.until(b.leave());
 * ```
 */
export class TestNetwork {
  readonly #world: SimWorld;
  readonly #time: VirtualTime;
  readonly #hint = new HangHint();
  readonly #seats = new Map<string, Seat>();
  #machines = 0;
  /** The member names on each side of the partition. Unlisted members form an additional group. */
  #groups: readonly (readonly string[])[] = [];

  /**
   * Creates an empty network.
   * @param options set `seed` to an integer to seed the network delays, packet loss and the members' random choices.
   */
  constructor(options: { readonly seed?: number } = {}) {
    checkOptions(options, { seed: "number" });
    this.#world = new SimWorld(options.seed ?? 1, "ipv4", false);
    this.#time = new VirtualTime(this.#world.clock);
  }

  /**
   * Starts each member on its own machine, and waits until the new and existing members have discovered each other.
   * @param members names, or member options that include a name. `bind`, `advertise` and `join` are ignored.
   */
  async start<T extends readonly (string | MemberOptions & { readonly name: string })[]>(
    ...members: T
  ): Promise<{ -readonly [K in keyof T]: Member }> {
    // Preload the regular expression engine. Members would otherwise load it on first use, and virtual time would race
    // ahead during the import.
    await loadRe2();
    const all = members.map((member) => typeof member === "string" ? { name: member } : member);
    const started: Member[] = [];
    for (const options of all) started.push(await this.#add(options.name, options));
    await this.#meet(all.map(({ name }) => name));
    return started as { -readonly [K in keyof T]: Member };
  }

  /**
   * Partitions the network into groups that cannot reach each other. Unlisted members form an additional group, so
   * `cut(["a"])` isolates `a` from all the others. Replaces any previous partition.
   */
  cut(...groups: readonly (readonly string[])[]): void {
    if (!groups.every(Array.isArray)) {
      throw new TypeError('cut() takes lists of names, such as cut(["a"], ["b"])');
    }
    const named = groups.flat();
    const twice = named.find((name, index) => named.indexOf(name) !== index);
    if (twice !== undefined) throw new Error(`cut() names the member ${twice} twice`);
    // Validate the names before changing anything. This call throws if a name is unknown.
    this.#addresses(named);
    this.#groups = groups;
    this.#applyCut();
  }

  /**
   * Drops packets at random until you call {@linkcode heal}.
   * @param ratio the fraction of packets to drop, from 0 (none) to 1 (all).
   */
  lose(ratio: number): void {
    this.#world.faults.setEverywhere({ lossRatio: ratio });
  }

  /** Undoes {@linkcode cut} and {@linkcode lose}. The members need some time to find each other again. */
  heal(): void {
    this.#groups = [];
    this.#world.faults.heal();
    this.lose(0);
  }

  /** Kills a member's process, like `kill -9`. The member's iterators end, and later calls to its methods fail. */
  crash(name: string): void {
    const seat = this.#seat(name);
    seat.machine.crash();
    seat.member?.close();
    seat.member = undefined;
  }

  /**
   * Restarts a member with the same options and files. A running member is killed first. Resolves once the member and
   * its peers have discovered each other.
   */
  async restart(name: string): Promise<Member> {
    this.crash(name);
    const member = await this.#boot(this.#seat(name));
    await this.#meet([name]);
    return member;
  }

  /**
   * Advances virtual time by `durationMs`. Promises returned by members settle at the correct virtual time.
   *
   * This method does not speed up your program's timers or file I/O. If your program uses `setTimeout`, enable your
   * test framework's fake timers. Then advance the fake timers and virtual time together, in small steps.
   */
  async run(durationMs: number): Promise<void> {
    await this.#hint.whileTimePasses(() => this.#time.run(durationMs));
  }

  /**
   * Advances virtual time until a promise settles or a condition returns a truthy value.
   * @returns the result of the promise or condition.
   * @throws {Error} if this takes more than `limitMs` milliseconds of virtual time.
   */
  async until<T>(goal: PromiseLike<T> | (() => T | PromiseLike<T>), limitMs = 60_000): Promise<T> {
    return await this.#until(goal, limitMs);
  }

  #until<T>(
    goal: PromiseLike<T> | (() => T | PromiseLike<T>),
    limitMs: number,
    failure?: string,
  ): Promise<T> {
    return this.#hint.whileTimePasses(() => this.#time.until(goal, limitMs, failure));
  }

  async #add(name: string, options: MemberOptions): Promise<Member> {
    if (!name) throw new TypeError("Each member of a test network needs a name");
    if (this.#seats.has(name)) throw new Error(`There is a member ${name} already: use restart()`);
    this.#seats.set(name, { machine: new Machine(this.#world, name, this.#machines++), options });
    this.#applyCut();
    try {
      return await this.#boot(this.#seat(name));
    } catch (error) {
      this.#seats.delete(name);
      throw error;
    }
  }

  #seat(name: string): Seat {
    const seat = this.#seats.get(name);
    if (seat === undefined) throw new Error(`There is no member ${name}: start it first`);
    return seat;
  }

  async #boot(seat: Seat): Promise<Member> {
    const join = this.#addresses([...this.#seats.keys()].filter((name) => name !== seat.machine.name));
    const options = { ...seat.options, bind: undefined, advertise: undefined, join };
    let starting: Promise<Member>;
    // A member may import packages during startup, which takes real time. Keep virtual time stopped until the member
    // has opened its sockets.
    await new Promise<void>((resolve, reject) => {
      starting = startMember(options, seat.machine.boot(resolve));
      starting.catch(reject);
    });
    seat.member = this.#hint.watch(await this.#until(starting!, START_MS));
    return seat.member;
  }

  /** Waits until the named members and all their reachable peers have discovered each other. */
  async #meet(names: readonly string[]): Promise<void> {
    const failure = `${names.join(", ")} and the other members do not know each other`;
    await this.#until(() => this.#haveMet(names), START_MS, failure);
  }

  async #haveMet(names: readonly string[]): Promise<boolean> {
    const running = [...this.#seats].filter(([, { machine, member }]) => member && machine.isListening);
    for (const [observer, { member }] of running) {
      const alive = (await member!.members()).filter(({ status }) => status === "alive");
      const known = new Set(alive.map(({ name }) => name));
      const isMissing = ([name]: [string, Seat]) =>
        !known.has(name) && this.#groupOf(name) === this.#groupOf(observer) &&
        (names.includes(name) || names.includes(observer));
      if (running.some(isMissing)) return false;
    }
    return true;
  }

  #groupOf(name: string): number {
    return this.#groups.findIndex((group) => group.includes(name));
  }

  #applyCut(): void {
    const others = [...this.#seats.keys()].filter((name) => this.#groupOf(name) < 0);
    this.#world.faults.partition([...this.#groups, others].map((group) => this.#addresses(group)));
  }

  #addresses(names: readonly string[]): string[] {
    return names.map((name) => this.#seat(name).machine.address.toString());
  }
}
