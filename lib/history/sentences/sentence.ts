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
  /** True for what an operator searches for, such as failures, conflicts, pauses and problems. */
  readonly isTrouble: boolean;
  /** The incidents that the sentence tells. A sentence about a split has none. */
  readonly incidents: readonly Incident[];
}

/** The result of a module that leaves some incidents to the next one. */
export interface Told {
  readonly sentences: readonly Sentence[];
  readonly untold: readonly Incident[];
}

/** Formats a time for people, such as `01:42:10`, in a sentence about something that began at `sinceMs`. */
export type TimeText = (ms: number, sinceMs: number) => string;

type Span = Pick<Entry, "atMs" | "lastMs">;

/** If the same thing happens to several members within this time, one sentence names them all. */
export const TOGETHER_MS = 10_000;
/** The maximum number of sentences for the same thing. If it happened at more separate times, it gets one sentence. */
const SERIES_MAX = 3;

/** @param incidents at least one, the oldest first. */
export function sentenceOf(incidents: readonly Incident[], text: string, isTrouble: boolean): Sentence {
  return { atMs: incidents[0]!.atMs, text, isTrouble, incidents };
}

/** Groups items by a key, and divides each group where it has a long break. @param items the oldest first. */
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

/** Returns the name of the member or the agent to which it happened. */
export function subjectOf({ kind, about, seenBy }: Incident): string {
  return isOwn(kind) ? seenBy[0]! : about;
}

/** Lists names in their order, each of them once. */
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

/** Returns `until 01:42:40`. @param items at least one, the oldest first. */
export function untilText(items: readonly Span[], timeText: TimeText): string {
  return `until ${timeText(endOf(items), items[0]!.atMs)}`;
}

/** Returns `(last at 01:42:40)`, to follow a count. @param items at least one, the oldest first. */
export function lastTimeText(items: readonly Span[], timeText: TimeText): string {
  return `(last at ${timeText(endOf(items), items[0]!.atMs)})`;
}

/** Returns ` 4 times (last at 01:42:40)`, or "" if it happened once. */
export function timesText(incidents: readonly Incident[], timeText: TimeText): string {
  const count = countOf(incidents);
  return count === 1 ? "" : ` ${count} times ${lastTimeText(incidents, timeText)}`;
}

/** Removes the full stop from a text that becomes a part of a sentence. */
export function clause(text: string): string {
  return text.replace(/\.$/, "");
}
