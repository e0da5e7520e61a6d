import { SeededRandom } from "../../../lib/base/seeded_random.ts";

/** The random choices of one seed. */
export class Dice extends SeededRandom {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  /** One of the items, once in `count` times. */
  sometimes<T>(count: number, ...items: T[]): T[] {
    return this.oneIn(count) ? [this.pick(items)] : [];
  }
}
