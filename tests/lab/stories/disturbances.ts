/** The times in which members could not hear each other well. */

/**
 * - `cut`: nothing passes between a group and the others, in one direction or in both.
 * - `pause`: the process of a member is stopped.
 * - `loss`: a member loses a part of its packets. News may be late, but nobody may be reported as failed.
 */
export type DisturbanceKind = "cut" | "pause" | "loss";

/** A disturbance between the members of a group and all others. `toMs` is infinite while it lasts. */
export interface Disturbance {
  readonly kind: DisturbanceKind;
  readonly group: ReadonlySet<string>;
  readonly fromMs: number;
  toMs: number;
}

export class Disturbances {
  // The disturbances of each member, oldest first. Bounded: the stories of the run.
  readonly #byName = new Map<string, Disturbance[]>();

  begin(kind: DisturbanceKind, names: readonly string[], fromMs: number): Disturbance {
    const disturbance = { kind, group: new Set(names), fromMs, toMs: Infinity };
    for (const name of names) this.#byName.set(name, [...this.#of(name), disturbance]);
    return disturbance;
  }

  /** The end of the last disturbance between two members: Infinity while it lasts, and -Infinity if there was none. */
  endMs(one: string, other: string): number {
    let endMs = -Infinity;
    for (const { group, toMs } of this.#of(one)) if (toMs > endMs && !group.has(other)) endMs = toMs;
    for (const { group, toMs } of this.#of(other)) if (toMs > endMs && !group.has(one)) endMs = toMs;
    return endMs;
  }

  /** The start of the earliest cut or pause that separated two members after `afterMs`, or Infinity. */
  separatedFromMs(one: string, other: string, afterMs: number): number {
    return earliestMs([...this.#of(one), ...this.#of(other)], afterMs, ({ kind, group }) => {
      return kind !== "loss" && group.has(one) !== group.has(other);
    });
  }

  /** The start of the earliest pause of a member that lasted until after `afterMs`, or Infinity. */
  pausedFromMs(name: string, afterMs: number): number {
    return earliestMs(this.#of(name), afterMs, ({ kind }) => kind === "pause");
  }

  #of(name: string): readonly Disturbance[] {
    return this.#byName.get(name) ?? [];
  }
}

function earliestMs(
  all: readonly Disturbance[],
  afterMs: number,
  counts: (each: Disturbance) => boolean,
): number {
  return Math.min(...all.filter((each) => each.toMs > afterMs && counts(each)).map(({ fromMs }) => fromMs));
}
