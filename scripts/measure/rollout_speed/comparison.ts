/** What the parts of the measurement share. */
import { alternate } from "../bench/meter.ts";

export interface Comparison {
  /** The paths of the executables. */
  readonly ours: string;
  readonly released: string;
  readonly rounds: number;
  /** For temporary files. */
  readonly directory: string;
  readonly rows: string[][];
}

export type Sample = () => Promise<number>;

/**
 * Calls each sampling function in turn, and adds a row with the medians.
 * @param samples the sampling functions, ours first.
 */
export async function compare(
  { rounds, rows }: Comparison,
  what: string,
  unit: string,
  samples: readonly Sample[],
): Promise<void> {
  const [ours = NaN, ...others] = await alternate(samples.map((sample) => ({ sample })), rounds);
  const text = (value: number) => `${Number(value.toPrecision(3))} ${unit}`;
  const row = [what, text(ours), ...others.flatMap((other) => [text(other), (ours / other).toFixed(2)])];
  console.error(row.join("  "));
  rows.push(row);
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}
