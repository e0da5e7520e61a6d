/** Builds the histories of witnesses for tests, and tells them. */
import { createEntry, type Entry, type EntryKind } from "../../../lib/history/entry.ts";
import { mergeHistories } from "../../../lib/history/merge.ts";
import type { Witness } from "../../../lib/history/reports.ts";
import { tellHistory } from "../../../lib/history/story.ts";

export const SECOND = 1_000;
export const MINUTE = 60_000;

/** @param entries in any order. */
export function witness(name: string, entries: readonly Entry[], more: Partial<Witness> = {}): Witness {
  const sorted = entries.toSorted((a, b) => a.atMs - b.atMs);
  return { name, entries: sorted, beginMs: 0, isCut: false, clockAheadMs: 0, ...more };
}

export function at(ms: number, kind: EntryKind, about = "", detail = ""): Entry {
  return createEntry(ms, kind, about, detail);
}

/** The entries of a witness that took members for failed for a time. */
export function lost(names: readonly string[], fromMs: number, toMs: number): Entry[] {
  return names.flatMap((name) => [at(fromMs, "failed", name), at(toMs, "returned", name)]);
}

/** Returns the sentences, each after its minute. */
export function tell(...witnesses: Witness[]): string[] {
  const history = { writtenAtMs: 0, witnesses, silent: [], ...mergeHistories(witnesses) };
  const sentences = tellHistory(history, (ms) => `${Math.floor(ms / MINUTE)} min`);
  return sentences.map(({ atMs, text }) => `${Math.round(atMs / MINUTE)}: ${text}`);
}
