/** The plan of one run: everything that the seed decides before the run begins. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";

export interface TruthPlan {
  readonly seed: number;
  /** Number of members at the start. */
  readonly size: number;
  /** Number of further members, for stories about new names. */
  readonly spares: number;
  /** Number of members through which the others join. */
  readonly anchors: number;
  readonly profile: "lan" | "local";
  readonly snapshots: boolean;
  /** The time in which stories begin. */
  readonly durationMs: number;
}

/** One of the independent streams of random numbers of a run. */
export function truthStream(seed: number, name: string): SeededRandom {
  return new SeededRandom(seed, `truth ${name}`);
}

/** @param chosenSize the number of members. @default {6 to 14} */
export function truthPlanOf(seed: number, chosenSize?: number): TruthPlan {
  const random = truthStream(seed, "plan");
  const drawnSize = 6 + random.below(9);
  const size = chosenSize ?? drawnSize;
  return {
    seed,
    size,
    spares: 4,
    anchors: Math.max(3, Math.round(size / 10)),
    profile: random.below(2) === 0 ? "lan" : "local",
    snapshots: random.below(2) === 0,
    durationMs: 120_000,
  };
}
