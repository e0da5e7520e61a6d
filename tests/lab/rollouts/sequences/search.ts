/** Finds violations: in all sequences of a length, or in random ones. */
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { NO_EARLIER_VERSION } from "./invariants.ts";
import { FAMILIES, type Family, Prefix, RESTARTS } from "./operations.ts";
import { runTrial, type TrialOptions, type Verdict } from "./trial.ts";

/** Gives the verdict on a sequence. It may know that from an earlier run. */
export type Try = (operations: readonly string[], options: TrialOptions) => Promise<Verdict>;

/** The share of the sequences for one of several processes. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

const RANDOM_OPERATIONS = { least: 4, most: 8 };

/**
 * Plays all sequences of `length` operations, each with one more rollback. That includes the shorter ones, because a
 * rollback is an operation too, and each step is judged.
 */
export async function* allSequences(
  family: Family,
  length: number,
  attempt: Try = runTrial,
  shard: Shard = { index: 0, count: 1 },
): AsyncGenerator<Verdict> {
  const patterns = family.main;
  const followed = new Set<string>();
  /** @returns the number of operations after which the last sequence has ended. */
  async function* extend(prefix: Prefix): AsyncGenerator<Verdict, number> {
    const { operations } = prefix;
    if (operations.length > length) {
      const [verdict, ...pasted] = await withAdvice(
        [...operations, "rb"],
        attempt,
        { endsWhenIdle: true },
        followed,
      );
      yield* [verdict, ...pasted];
      return verdict.length;
    }
    for (const [index, pattern] of patterns.entries()) {
      const longer = prefix.followedBy(pattern);
      if (longer === undefined || operations.length === 1 && index % shard.count !== shard.index) continue;
      const playedCount = yield* extend(longer);
      if (playedCount <= operations.length) return playedCount;
    }
    return Infinity;
  }
  yield* extend(Prefix.first(family));
}

/**
 * Plays a sequence. After a failure, the operator can carry on or paste the suggested command, so each such suggestion
 * gets a sequence of its own.
 * @param followed the beginnings whose suggestion has been run. It gets the new ones.
 */
export async function withAdvice(
  operations: readonly string[],
  attempt: Try = runTrial,
  options: TrialOptions = {},
  followed: Set<string> = new Set(),
): Promise<[Verdict, ...Verdict[]]> {
  const verdict = await attempt(operations, options);
  const pasted: Verdict[] = [];
  for (const length of verdict.violations.length === 0 ? verdict.openAdvice : []) {
    const beginning = operations.slice(0, length);
    if (followed.has(beginning.join("; "))) continue;
    followed.add(beginning.join("; "));
    pasted.push(await attempt([...beginning, "paste"], {}));
  }
  return [verdict, ...pasted];
}

export function familyOf(seed: number): Family {
  return FAMILIES[seed % FAMILIES.length]!;
}

export function randomSequence(seed: number): string[] {
  const random = new SeededRandom(seed, "sequence");
  const family = familyOf(seed);
  const patterns = family.all;
  const { least, most } = RANDOM_OPERATIONS;
  const length = least + random.below(most - least + 1);
  let prefix = Prefix.first(family);
  while (prefix.operations.length <= length) {
    prefix = prefix.followedBy(patterns[random.below(patterns.length)]!) ?? prefix;
  }
  return [...prefix.operations, "rb"];
}

/** The seed's {@linkcode randomSequence}, with a `serf app restart` between every two operations. */
export function sequenceWithRestarts(seed: number): string[] {
  const random = new SeededRandom(seed, "restarts");
  return randomSequence(seed).flatMap((operation) => [RESTARTS[random.below(RESTARTS.length)]!, operation])
    .slice(1);
}

/** The limit for {@linkcode Tally.refusedShare}. A rollback without an earlier version can only refuse. */
export const REFUSED_SHARE_MAX = 0.15;

export class Tally {
  sequences = 0;
  /** For each plain rollback, by the sequence up to it: its refusal, or "". */
  readonly rollbacks = new Map<string, string>();
  /** The sequences with a violation, by its kind. */
  readonly faulty = new Map<string, Verdict[]>();

  /** The share of the refusals among the plain rollbacks that have an earlier version to go to. */
  get refusedShare(): number {
    return shareOf([...this.rollbacks.values()].filter((refusal) => !NO_EARLIER_VERSION.test(refusal)));
  }

  add(verdict: Verdict): void {
    this.sequences++;
    for (const [sequence, refusal] of Object.entries(verdict.refusals)) this.rollbacks.set(sequence, refusal);
    for (const kind of new Set(verdict.violations.map(({ kind }) => kind))) {
      this.faulty.set(kind, [...this.faulty.get(kind) ?? [], verdict]);
    }
  }

  /** For each kind of violation, its number and its shortest sequences. */
  violationLines(examples = 3): string[] {
    const stepCount = ({ played }: Verdict) => played.split(";").length;
    return [...this.faulty].sort(([a], [b]) => a.localeCompare(b)).flatMap(([kind, verdicts]) => [
      `${kind}: ${verdicts.length} sequences`,
      ...verdicts.toSorted((a, b) => stepCount(a) - stepCount(b)).slice(0, examples).map((
        { played, violations },
      ) => `  '${played}': ${violations.find((violation) => violation.kind === kind)!.text}`),
    ]);
  }

  get summary(): string {
    const faulty = new Set([...this.faulty.values()].flat()).size;
    const percent = (share: number) => `${(100 * share).toFixed(1)} %`;
    return `${faulty} of ${this.sequences} sequences have a violation. Of ${this.rollbacks.size} plain rollbacks, ` +
      `${percent(shareOf([...this.rollbacks.values()]))} refuse, and ${
        percent(this.refusedShare)
      } of those with an earlier version`;
  }
}

function shareOf(refusals: readonly string[]): number {
  return refusals.filter((refusal) => refusal !== "").length / Math.max(1, refusals.length);
}
