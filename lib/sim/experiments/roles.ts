/** Assigns faults to simulated members at random. The assignment depends only on the seed. */
import type { SeededRandom } from "../../base/seeded_random.ts";
import { shuffle } from "../../base/sampling.ts";
import type { SerfLife } from "../serf_life.ts";
import type { SimNode } from "../sim_node.ts";
import { churnableMembers, type Scenario } from "./scenario.ts";

export type SimMember = SimNode<SerfLife>;

/**
 * Chooses the members that are killed, slow or restarted. Each member has at most one of these faults, and at least one
 * member has none. A network partition can affect every member.
 */
export class Roles {
  /** Members that are killed and not restarted. */
  readonly victims: readonly SimMember[];
  /** The slow members, whose processes repeatedly pause for a few seconds. */
  readonly slow: ReadonlySet<SimMember>;
  /** The members to restart, in this order. A member that is restarted several times is listed several times. */
  readonly churned: readonly SimMember[];
  /** The members on the smaller side of the network partition; empty without a partition. */
  readonly minority: ReadonlySet<SimMember>;
  readonly #unaffected: readonly SimMember[];
  /** Members that are killed or restarted. */
  readonly #temporary: ReadonlySet<SimMember>;
  readonly #random: SeededRandom;

  constructor(nodes: readonly SimMember[], scenario: Scenario, random: SeededRandom) {
    const order = nodes.slice();
    shuffle(order, random);
    this.#random = random;
    const { kill, slow, churnPerMinute, durationMs } = scenario;
    this.victims = order.slice(0, kill);
    this.slow = new Set(order.slice(kill, kill + slow));
    const others = order.slice(kill + slow);
    const churns = Math.floor(churnPerMinute * durationMs / 60_000);
    const restarting = others.slice(1, 1 + Math.min(churns, churnableMembers(scenario)));
    this.churned = restarting.length === 0
      ? []
      : Array.from({ length: churns }, (_, i) => restarting[i % restarting.length]!);
    this.#unaffected = [others[0]!, ...others.slice(1 + restarting.length)];
    this.#temporary = new Set([...this.victims, ...restarting]);
    shuffle(order, random);
    this.minority = new Set(order.slice(0, Math.round(scenario.partitionRatio * nodes.length)));
  }

  /** True if the member runs all the time: it is neither killed nor restarted. */
  isPermanent(node: SimMember): boolean {
    return !this.#temporary.has(node);
  }

  /** True if the partition separates the two members. */
  areSeparated(a: SimMember, b: SimMember): boolean {
    return this.minority.has(a) !== this.minority.has(b);
  }

  /** Returns a random member that is neither killed, nor slow, nor restarted. */
  drawUnaffected(): SimMember {
    return this.#unaffected[this.#random.below(this.#unaffected.length)]!;
  }
}
