/** Functions for the tables of measured figures. */

/** Called with a line of text after each measurement of a long run. */
export type Progress = (line: string) => void;

/** Reports a row of a table as soon as it is measured. @returns the row. */
export function reported(
  progress: Progress,
  row: readonly (string | number)[],
): readonly (string | number)[] {
  progress(row.join("  "));
  return row;
}

/** Renders a Markdown table. The first column has text, the others have numbers. */
export function markdownTable(
  head: readonly string[],
  rows: readonly (readonly (string | number)[])[],
): string {
  const line = (cells: readonly (string | number)[]) => `| ${cells.join(" | ")} |`;
  const rule = head.map((_, index) => index === 0 ? "---" : "---:");
  return [line(head), line(rule), ...rows.map(line)].join("\n");
}

/** Formats a whole number with spaces: 339002 becomes "339 002". */
export function count(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, " ");
}

/** Formats `part / whole` in percent. Shares below 1 % have two significant digits, larger shares have two decimals. */
export function percent(part: number, whole: number): string {
  const share = 100 * part / whole;
  return `${share === 0 || share >= 1 ? share.toFixed(2) : share.toPrecision(2)} %`;
}

/** Formats a time in seconds, without the unit. */
export function seconds(ms: number): string {
  return (ms / 1000).toFixed(3);
}

/** Formats two figures as `a / b`, or as one if they are equal. */
export function pair(a: string, b: string): string {
  return a === b ? a : `${a} / ${b}`;
}

/**
 * The quantile of values in ascending order.
 * @param share 0.5 for the median, 0.9 for the 90th percentile, 1 for the maximum.
 */
export function quantile(values: ArrayLike<number>, share: number): number {
  return values[Math.min(values.length - 1, Math.max(0, Math.ceil(values.length * share - 1e-9) - 1))]!;
}

export function median(values: readonly number[]): number {
  return quantile(values.toSorted((a, b) => a - b), 0.5);
}
