/** A simulated network for the tests of programs that use the library. */
import { loadRe2 } from "../support/regex/re2_engine.ts";
import { type Member, startMember } from "../library/member.ts";
import type { MemberOptions } from "../library/member_options.ts";
import { checkOptions } from "../library/option_checks.ts";
import { SimWorld } from "../sim/sim_world.ts";
import { HangHint } from "./hang_hint.ts";
import { Machine } from "./machine.ts";
import { VirtualTime } from "./virtual_time.ts";

/** The virtual time in which new members must find the others. Without faults, they need a few milliseconds. */
const START_MS = 60_000;

/** A member, and what it needs to start again. */
interface Seat {
  readonly machine: Machine;
  readonly options: MemberOptions;
  /** Undefined until the member has started. */
  member?: Member | undefined;
}

/**
 * A network in the memory of a test. Its members are real, but packets, time and files are simulated. The time stands
 * still until the test calls {@linkcode run} or {@linkcode until}, so ten seconds pass in a few milliseconds. The same
 * seed gives the same run.
 *
 * @example A program that counts the live members, during a partition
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
 * // A promise that needs other members also needs virtual time. Without `until`, it hangs, and a hint is printed.
 * await network.until(b.leave());
 * ```
 */
export class TestNetwork {
  readonly #world: SimWorld;
  readonly #time: VirtualTime;
  readonly #hint = new HangHint();
  readonly #seats = new Map<string, Seat>();
  #machines = 0;
  /** Groups of names. Members in none of them are one more group. */
  #groups: readonly (readonly string[])[] = [];

  /** @param options `seed`: an integer. Another seed gives other delays, losses and choices of the members. */
  constructor(options: { readonly seed?: number } = {}) {
    checkOptions(options, { seed: "number" });
    this.#world = new SimWorld(options.seed ?? 1, "ipv4", false);
    this.#time = new VirtualTime(this.#world.clock);
  }

  /**
   * Starts members, each on a machine of its own, and waits until they and the others know each other.
   * @param members names, or the options of members with a name. `bind`, `advertise` and `join` are ignored.
   */
  async start<T extends readonly (string | MemberOptions & { readonly name: string })[]>(
    ...members: T
  ): Promise<{ -readonly [K in keyof T]: Member }> {
    // Members load this package for the first regular expression in a query. Virtual time must not pass meanwhile.
    await loadRe2();
    const all = members.map((member) => typeof member === "string" ? { name: member } : member);
    const started: Member[] = [];
    for (const options of all) started.push(await this.#add(options.name, options));
    await this.#meet(all.map(({ name }) => name));
    return started as { -readonly [K in keyof T]: Member };
  }

  /**
   * Splits the network into groups of members that cannot reach each other. Members in no group form one more group, so
   * `cut(["a"])` separates `a` from all others. Replaces the previous cut.
   */
  cut(...groups: readonly (readonly string[])[]): void {
    if (!groups.every(Array.isArray)) {
      throw new TypeError('cut() takes lists of names, such as cut(["a"], ["b"])');
    }
    const named = groups.flat();
    const twice = named.find((name, index) => named.indexOf(name) !== index);
    if (twice !== undefined) throw new Error(`cut() names the member ${twice} twice`);
    // Throws for an unknown name, before anything changes.
    this.#addresses(named);
    this.#groups = groups;
    this.#applyCut();
  }

  /** Loses packets at random, until {@linkcode heal}. @param ratio from 0 (none) to 1 (all). */
  lose(ratio: number): void {
    this.#world.faults.setEverywhere({ lossRatio: ratio });
  }

  /** Ends {@linkcode cut} and {@linkcode lose}. The members need some time to find each other again. */
  heal(): void {
    this.#groups = [];
    this.#world.faults.heal();
    this.lose(0);
  }

  /** Ends the process of a member, as `kill -9` does. Calls of this `Member` then fail, and its loops end. */
  crash(name: string): void {
    const seat = this.#seat(name);
    seat.machine.crash();
    seat.member?.close();
    seat.member = undefined;
  }

  /**
   * Starts a member again, with the same options and files, and waits until it and the others know each other. If it
   * still runs, it crashes first.
   */
  async restart(name: string): Promise<Member> {
    this.crash(name);
    const member = await this.#boot(this.#seat(name));
    await this.#meet([name]);
    return member;
  }

  /**
   * Lets virtual time pass. Code that waits for members runs at the right moments. Other waiting, such as `setTimeout`
   * and files, takes real time. To include timers of the program, fake them with your test framework, and let both
   * times pass in turn, in small steps.
   */
  async run(durationMs: number): Promise<void> {
    await this.#hint.whileTimePasses(() => this.#time.run(durationMs));
  }

  /**
   * Lets virtual time pass until a promise is settled, or until a condition returns something true.
   * @returns the result of the promise or of the condition.
   * @throws {Error} after `limitMs` milliseconds of virtual time.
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
    // Before a member opens its sockets, it can load packages. Virtual time must not pass meanwhile.
    await new Promise<void>((resolve, reject) => {
      starting = startMember(options, seat.machine.boot(resolve));
      starting.catch(reject);
    });
    seat.member = this.#hint.watch(await this.#until(starting!, START_MS));
    return seat.member;
  }

  /** Waits until the members `names` and all that they can reach know each other. */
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
