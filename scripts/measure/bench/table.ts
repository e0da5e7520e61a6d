/** Formats the results of the benchmark as a table. */
import { table } from "../../../lib/sim/experiments/report_text.ts";

/**
 * The goal for a value of our executable. The value is compared with that of HashiCorp's executable (`peer`), or with
 * that of the runtime alone (`floor`). `ratioMax` is the maximum ratio, and `plus` the maximum difference. A value up
 * to `enough` always reaches the goal. A `limit` is a fixed minimum or maximum.
 */
export type Goal =
  | { readonly of: "peer"; readonly ratioMax: number; readonly enough?: number }
  | { readonly of: "floor"; readonly ratioMax: number }
  | { readonly of: "floor"; readonly plus: number }
  | { readonly of: "limit"; readonly max: number }
  | { readonly of: "limit"; readonly min: number };

export const LIKE_PEER: Goal = { of: "peer", ratioMax: 1 };

/** The results of one measurement with up to three executables. A value that was not measured is NaN. */
export interface Row {
  readonly what: string;
  readonly unit: string;
  readonly goal: Goal;
  readonly ours: number;
  readonly peer: number;
  readonly floor: number;
}

const HEAD = ["what", "ours", "peer", "ratio", "floor", "of floor", "goal", ""];

/** Divides our value by the goal's baseline: HashiCorp's executable, the bare runtime, or a fixed limit. */
function goalRatio({ goal, ours, peer, floor }: Row): number {
  if (goal.of === "limit") return ours / ("max" in goal ? goal.max : goal.min);
  return ours / (goal.of === "peer" ? peer : floor);
}

/** True if our value reaches its goal; undefined if one of the values was not measured. */
export function isReached(row: Row): boolean | undefined {
  const { goal } = row;
  if (goal.of === "limit") return "max" in goal ? row.ours <= goal.max : row.ours >= goal.min;
  const ratio = goalRatio(row);
  if (!Number.isFinite(ratio)) return undefined;
  if ("plus" in goal) return row.ours - row.floor <= goal.plus;
  return ratio <= goal.ratioMax || goal.of === "peer" && row.ours <= (goal.enough ?? -1);
}

function verdict(row: Row): string {
  const reached = isReached(row);
  return reached === undefined ? "not compared" : reached ? "reached" : "missed";
}

function goalText({ goal, unit }: Row): string {
  if (goal.of === "limit") return "max" in goal ? `<= ${goal.max} ${unit}` : `>= ${goal.min} ${unit}`;
  if ("plus" in goal) return `floor + ${goal.plus} ${unit}`;
  const bound = `<= ${goal.ratioMax.toFixed(2)}`;
  if (goal.of === "floor") return `${bound} of floor`;
  return goal.enough === undefined ? bound : `${bound} or ${goal.enough} ${unit}`;
}

/** Formats a number with three digits, such as 1.23, 12.3 or 123. Numbers from 1000 on have more digits. */
export function threeDigits(value: number): string {
  return value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(2);
}

function figure(value: number, unit: string): string {
  if (value === Infinity) return "never";
  return Number.isFinite(value) ? `${threeDigits(value)} ${unit}` : "-";
}

function ratio(value: number): string {
  return Number.isFinite(value) ? value.toFixed(2) : "-";
}

function cells(row: Row): string[] {
  return [
    row.what,
    figure(row.ours, row.unit),
    figure(row.peer, row.unit),
    ratio(row.ours / row.peer),
    figure(row.floor, row.unit),
    ratio(row.ours / row.floor),
    goalText(row),
    verdict(row),
  ];
}

/** Renders the results as plain text in aligned columns. */
export function renderText(rows: readonly Row[]): string {
  return table([HEAD, ...rows.map(cells)]).join("\n");
}

/** Renders the results of one measurement as a line of text, to show progress. */
export function renderLine(row: Row): string {
  return cells(row).filter((cell) => cell !== "-").join("  ");
}

/** Renders the results as a Markdown table. A missed goal is bold. */
export function renderMarkdown(rows: readonly Row[]): string {
  const line = (row: readonly string[]) => `| ${row.join(" | ")} |`;
  const body = rows.map(cells).map((row) => {
    const last = row.at(-1)!;
    return line([...row.slice(0, -1), last === "missed" ? `**${last}**` : last]);
  });
  const rule = line(HEAD.map((_, i) => i === 0 || i >= HEAD.length - 2 ? "---" : "---:"));
  return [line([...HEAD.slice(0, -1), "verdict"]), rule, ...body].join("\n");
}
