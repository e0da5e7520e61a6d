/** Measures several executables alternately, so that other load on the machine affects all of them equally. */
import { median } from "../tables.ts";
import type { Goal, Row } from "./table.ts";

/** Measures one property of one executable, for example its memory. Each call of `sample` measures again. */
export interface Meter {
  sample(): Promise<number>;
}

/** An executable to measure, and the network for its agents. */
export interface Side {
  readonly role: "ours" | "peer" | "floor";
  readonly binary: string;
  /** False for every other program, including a peer that is another build of this project. */
  readonly isHashicorp: boolean;
  /** The first three bytes of an IPv4 address, as text: `127.0.60`. */
  readonly network: string;
}

/** How much a run measures, and until when measurements can start. */
export interface Effort {
  /** Factor for the number of operations in one measurement: 1, or less in a quick run. */
  readonly scale: number;
  readonly isQuick: boolean;
  /** No measurement starts after this time of the monotonic clock. */
  readonly untilMs: number;
}

/** Describes a measurement that gives one row in the table of results. */
export interface Figure {
  readonly what: string;
  readonly unit: string;
  readonly goal: Goal;
  readonly rounds: number;
  readonly quickRounds: number;
}

/** @param rounds the number of measurements, and the number with `--quick`. */
export function figure(
  what: string,
  unit: string,
  goal: Goal,
  [rounds, quickRounds]: readonly [number, number] = [1, 1],
): Figure {
  return { what, unit, goal, rounds, quickRounds };
}

/** The meters of one executable. They all measure the same running processes. */
export interface OpenedGroup {
  /** One meter for each element of {@linkcode Group.figures}, in the same order. */
  readonly meters: readonly Meter[];
  close(): Promise<void>;
}

/** A group of measurements that use the same running processes. */
export interface Group {
  /** The option `--only` selects groups by this name. */
  readonly name: string;
  /** The executables to measure: ours, HashiCorp's (`peer`), or a program that does nothing (`floor`; for events, NATS). */
  readonly roles: readonly Side["role"][];
  readonly figures: readonly Figure[];
  open(side: Side, effort: Effort): Promise<OpenedGroup>;
}

/**
 * Makes all measurements of a group, with each executable in turn. Calls `onRow` with the results of each measurement.
 */
export async function measureGroup(
  group: Group,
  sides: readonly Side[],
  effort: Effort,
  onRow: (row: Row) => void,
): Promise<void> {
  const opened: OpenedGroup[] = [];
  const measured = sides.filter((side) => group.roles.includes(side.role));
  try {
    for (const side of measured) opened.push(await group.open(side, effort));
    for (const [index, figure] of group.figures.entries()) {
      if (performance.now() > effort.untilMs) return console.error(`left out, for time: ${figure.what}`);
      const meters = opened.map((each) => each.meters[index]!);
      const medians = await alternate(meters, effort.isQuick ? figure.quickRounds : figure.rounds);
      const figureOf = (role: Side["role"]) =>
        medians[measured.findIndex((side) => side.role === role)] ?? NaN;
      const { what, unit, goal } = figure;
      onRow({ what, unit, goal, ours: figureOf("ours"), peer: figureOf("peer"), floor: figureOf("floor") });
    }
  } finally {
    for (const each of opened) await each.close();
  }
}

/**
 * Creates one meter for each key, for a run that yields several figures. Each round calls `run` once, and all meters
 * share its result.
 */
export function sharedMeters<Key extends string>(
  run: () => Promise<Record<Key, number>>,
  keys: readonly Key[],
): Meter[] {
  const results: Record<Key, number>[] = [];
  return keys.map((key) => {
    let round = 0;
    return { sample: async () => (results[round++] ??= await run())[key] };
  });
}

/** Samples each meter in turn, for `rounds` rounds. @returns the median result of each meter. */
export async function alternate(meters: readonly Meter[], rounds: number): Promise<number[]> {
  const samples: number[][] = meters.map(() => []);
  for (let round = 0; round < rounds; round++) {
    for (const [index, meter] of meters.entries()) samples[index]!.push(await meter.sample());
  }
  return samples.map(median);
}
