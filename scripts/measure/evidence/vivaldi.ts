/**
 * Measures the error of network coordinates in networks with known round-trip times, and compares the error with the
 * limits in HashiCorp's tests.
 */
import { median } from "../tables.ts";
import { type Errors, seededErrors, TRIALS } from "../../../tests/lab/paper/vivaldi_networks.ts";
import { markdownTable, type Progress } from "../tables.ts";

const SEEDS = Array.from({ length: 201 }, (_, index) => index + 1);

/** Runs all measurements. @returns their results as a Markdown table. */
export function vivaldiTable(progress: Progress): string {
  const rows = TRIALS.map(({ name, network, limit, theirs }) => {
    const runs = SEEDS.map((seed) => seededErrors(network(seed), seed));
    const within = runs.filter(({ mean, max }) => mean <= limit.mean && max <= limit.max).length;
    progress(name);
    return [
      name,
      both(limit),
      theirs === undefined ? "-" : both(theirs),
      both({ mean: median(runs.map((run) => run.mean)), max: median(runs.map((run) => run.max)) }),
      `${within} of ${SEEDS.length}`,
    ];
  });
  const head = [
    "",
    "limit",
    "HashiCorp's",
    "median of 201 seeds",
    "seeds within the limit",
  ];
  return markdownTable(head, rows);
}

function both({ mean, max }: Errors): string {
  return `${significant(mean)} / ${significant(max)}`;
}

/** Formats a number with three significant digits, without an exponent. */
function significant(value: number): string {
  return value.toFixed(2 - Math.floor(Math.log10(value)));
}
