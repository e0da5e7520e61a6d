/** Shared types and helpers for the modules that turn the history into sentences. */
import { listNames } from "../../base/human_text.ts";
import { type Entry, isOwn, lastMsOf } from "../entry.ts";
import type { Incident } from "../schema.ts";
import { BREAK_MS } from "../tally.ts";

export interface Sentence {
  readonly atMs: number;
  readonly text: string;
  /** Why the first witness marked the member as failed or left. */
  readonly reason?: string;
  /** True for the things that operators look for, such as failures, conflicts, pauses and problems. */
  readonly isTrouble: boolean;
  /** The incidents that the sentence describes. Empty for a sentence about a split. */
  readonly incidents: readonly Incident[];
}

/** A module's sentences, and the incidents that it leaves for the next module to describe. */
export interface Told {
  readonly sentences: readonly Sentence[];
  readonly untold: readonly Incident[];
}

/** Formats a time, such as `01:42:10`, for a sentence about something that began at `sinceMs`. */
export type TimeText = (ms: number, sinceMs: number) => string;

type Span = Pick<Entry, "atMs" | "lastMs">;

/** If the same thing happens to several members within this time, one sentence names them all. */
export const TOGETHER_MS = 10_000;
/** Maximum number of sentences about the same thing. If there are more series than this, they share one sentence. */
const SERIES_MAX = 3;

/** @param incidents non-empty, oldest first. */
export function sentenceOf(incidents: readonly Incident[], text: string, isTrouble: boolean): Sentence {
  return { atMs: incidents[0]!.atMs, text, isTrouble, incidents };
}

/** Groups items by key, and splits each group into series at long gaps. `items` must be sorted oldest first. */
export function seriesOf<T extends Span>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  return [...Map.groupBy(items, (item) => JSON.stringify(keyOf(item))).values()].flatMap((same) => {
    const series: T[][] = [];
    let endMs = -Infinity;
    for (const item of same) {
      if (item.atMs - endMs > BREAK_MS) series.push([]);
      series.at(-1)!.push(item);
      endMs = Math.max(endMs, lastMsOf(item));
    }
    return series.length > SERIES_MAX ? [same] : series;
  });
}

/** Groups the items that have the same key and began at almost the same time. @param items in any order. */
export function togetherOf<T extends Span>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  const groups: T[][] = [];
  const newest = new Map<string, T[]>();
  for (const item of items.toSorted((a, b) => a.atMs - b.atMs)) {
    const key = JSON.stringify(keyOf(item));
    const open = newest.get(key);
    if (open !== undefined && item.atMs - open[0]!.atMs <= TOGETHER_MS) open.push(item);
    else newest.set(key, groups[groups.push([item]) - 1]!);
  }
  return groups;
}

/** Returns the name of the affected member or agent. */
export function subjectOf({ kind, about, seenBy }: Incident): string {
  return isOwn(kind) ? seenBy[0]! : about;
}

/** Formats a sorted list of names, without duplicates. */
export function namesText(names: readonly string[]): string {
  return listNames([...new Set(names)].sort());
}

/** Returns `The agent on a`, or `The agents on a and b`. */
export function agentsText(names: readonly string[]): string {
  return `The agent${new Set(names).size === 1 ? "" : "s"} on ${namesText(names)}`;
}

export function countOf(incidents: readonly Incident[]): number {
  return incidents.reduce((sum, { count = 1 }) => sum + count, 0);
}

export function endOf(items: readonly Span[]): number {
  return items.reduce((latest, item) => Math.max(latest, lastMsOf(item)), -Infinity);
}

/** Returns `until 01:42:40`. `items` must be non-empty, oldest first. */
export function untilText(items: readonly Span[], timeText: TimeText): string {
  return `until ${timeText(endOf(items), items[0]!.atMs)}`;
}

/** Returns `(last at 01:42:40)`, to follow a count. `items` must be non-empty, oldest first. */
export function lastTimeText(items: readonly Span[], timeText: TimeText): string {
  return `(last at ${timeText(endOf(items), items[0]!.atMs)})`;
}

/** Returns ` 4 times (last at 01:42:40)`, or "" if it happened once. */
export function timesText(incidents: readonly Incident[], timeText: TimeText): string {
  const count = countOf(incidents);
  return count === 1 ? "" : ` ${count} times ${lastTimeText(incidents, timeText)}`;
}

/** Removes the trailing period, so that the text can be embedded in a sentence. */
export function clause(text: string): string {
  return text.replace(/\.$/, "");
}
