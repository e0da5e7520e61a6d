/** Brings a member back that has left and started again at an address in `join`. */
import { resolveJoinAddress } from "../agent/resolver.ts";
import { Timer } from "../base/timer_heap.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { Serf } from "../serf/serf.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import { JOIN_ADDRESSES } from "./option_checks.ts";

/** The average time between two attempts in the whole cluster. */
const INTERVAL_MS = 2_000;

/**
 * A seed is a member at an address in `join`. Often all programs join the first one, which knows no other address. If it
 * leaves at a deployment, it starts again alone, and Serf never contacts a member that has left. So the others do that,
 * as long as they list it.
 */
export class SeedWatch {
  readonly #serf: Serf;
  readonly #seeds: readonly string[];
  readonly #platform: LibraryPlatform;
  readonly #timer = new Timer(() => void this.#check());
  #isStopped = false;

  /** @param seeds the option `join`. */
  constructor(serf: Serf, seeds: readonly string[], platform: LibraryPlatform) {
    this.#serf = serf;
    this.#seeds = seeds;
    this.#platform = platform;
  }

  start(): void {
    if (!this.#isStopped && this.#seeds.length > 0) this.#platform.clock.arm(this.#timer, INTERVAL_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#platform.clock.disarm(this.#timer);
  }

  async #check(): Promise<void> {
    const isMyTurn = this.#platform.random.below(Math.max(1, this.#serf.memberlist.aliveCount)) === 0;
    if (isMyTurn && this.#vacantAddresses().size > 0) await this.#contactVacantSeeds();
    this.start();
  }

  /** The addresses of the members that have left, without those that another member has taken. */
  #vacantAddresses(): Set<string> {
    const addressesOf = (wanted: MemberStatus) =>
      this.#serf.members().filter(({ status }) => status === wanted).map(({ address }) => `${address}`);
    const vacant = new Set(addressesOf(MemberStatus.left));
    for (const address of addressesOf(MemberStatus.alive)) vacant.delete(address);
    return vacant;
  }

  /** Failures are not logged: usually, the seed has left for good. */
  async #contactVacantSeeds(): Promise<void> {
    const resolve = (seed: string) =>
      resolveJoinAddress(seed, JOIN_ADDRESSES, this.#platform).catch(() => []);
    const seeds = (await Promise.all(this.#seeds.map(resolve))).flat();
    const vacant = this.#vacantAddresses(), addresses = seeds.filter((seed) => vacant.has(`${seed}`));
    if (this.#isStopped || addresses.length === 0) return;
    await new Promise((done) => this.#serf.join(addresses, false, done));
  }
}
