import { SeededRandom } from "../../../lib/base/seeded_random.ts";

/** The random choices of one seed. */
export class Dice extends SeededRandom {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  /** One of the keys, with a probability in proportion to its weight. */
  weighted<Key extends string>(weights: Readonly<Record<Key, number>>): Key {
    const entries = Object.entries(weights) as [Key, number][];
    let left = this.uniform() * entries.reduce((sum, [, weight]) => sum + weight, 0);
    return entries.find(([, weight]) => (left -= weight) < 0)![0];
  }

  percent(chance: number): boolean {
    return this.below(100) < chance;
  }

  /** One of the items, once in `count` times. */
  sometimes<T>(count: number, ...items: T[]): T[] {
    return this.oneIn(count) ? [this.pick(items)] : [];
  }
}
