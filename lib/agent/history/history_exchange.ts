/** Agents ask each other for a part of their histories in JSON. protocol.md C.15 describes the messages that carry it. */
import { type Entry, fromArray, toArray } from "../../history/entry.ts";
import { isEvent, limitEvents } from "../../history/event_share.ts";
import type { Witness } from "../../history/reports.ts";
import { ANSWER_BYTES_MAX } from "../../memberlist/messages/messages.ts";
import { encodeText } from "../../wire/text.ts";
import { fittingCount } from "../../base/fitting_count.ts";

/** The maximum length of an answer without its entries. */
const OVERHEAD_BYTES = 160;
/** The maximum number of entries in an answer. It limits the time for merging. */
const ENTRIES_MAX = 1_500;
/** User events can have this many of the entries, and this many bytes. */
const EVENTS_MAX = 256;
const EVENT_BYTES_MAX = ANSWER_BYTES_MAX / 3;

/** The period that somebody asks about. Ages have the same meaning on hosts with different clocks. */
export interface HistoryPeriod {
  /** The age of the oldest and of the newest wanted entry, in milliseconds. */
  readonly beginAgeMs: number;
  readonly endAgeMs: number;
  /** The name of the member whose entries are wanted, or "" for all entries. */
  readonly member: string;
}

/** The part of an agent's history that it gives to others. */
export interface HistoryPart {
  readonly writtenAtMs: number;
  /** The time from which the part is complete. It is later than requested if the part was cut, or the history is young. */
  readonly beginMs: number;
  /** True if older entries of the period are left out, because the part would be too long. */
  readonly isCut: boolean;
  /** True if the history has an entry about the requested member, in any period. */
  readonly knowsMember: boolean;
  readonly entries: readonly Entry[];
}

export function encodeHistoryRequest(period: HistoryPeriod): Uint8Array {
  return encodeText(JSON.stringify({ history: period }));
}

/** @param request the parsed JSON of a request. @returns undefined if it does not ask for a history. */
export function historyPeriodOf(request: unknown): HistoryPeriod | undefined {
  const period = (request as { history?: Partial<HistoryPeriod> | null } | null | undefined)?.history;
  if (typeof period !== "object" || period === null) return undefined;
  const { beginAgeMs, endAgeMs, member } = period;
  if (typeof beginAgeMs !== "number" || typeof endAgeMs !== "number" || typeof member !== "string") {
    return undefined;
  }
  return { beginAgeMs, endAgeMs, member };
}

/** @param part a result of {@linkcode limitPart}. */
export function encodeHistoryPart(part: HistoryPart): Uint8Array {
  return encodeText(JSON.stringify({ ...part, entries: part.entries.map(toArray) }));
}

/** Shortens a part that is too long for a message. It adds up old user events first, and then cuts the oldest entries. */
export function limitPart(part: HistoryPart): HistoryPart {
  const eventBytes = (entries: readonly Entry[]) =>
    entries.filter(isEvent).reduce((sum, entry) => sum + bytesOf(entry), 0);
  let entries = limitEvents(part.entries, EVENTS_MAX);
  for (let max = EVENTS_MAX / 2; max >= 2 && eventBytes(entries) > EVENT_BYTES_MAX; max /= 2) {
    entries = limitEvents(entries, max);
  }
  const newest = entries.slice(-ENTRIES_MAX).reverse();
  const first = entries.length - fittingCount(newest, ANSWER_BYTES_MAX - OVERHEAD_BYTES, bytesOf);
  if (first === 0) return { ...part, entries };
  return { ...part, beginMs: entries[first]!.atMs, isCut: true, entries: entries.slice(first) };
}

/** Returns the length of an entry in an answer, with its comma. */
function bytesOf(entry: Entry): number {
  return encodeText(JSON.stringify(toArray(entry))).length + 1;
}

/**
 * @param answer the parsed JSON of an answer.
 * @param askedMs when the request was sent, and `answeredMs` when the answer arrived, by the clock of this host.
 * @returns undefined if the answer is not a history. Early versions answer with their report.
 */
export function witnessOf(
  name: string,
  answer: unknown,
  askedMs: number,
  answeredMs: number,
): Witness & Pick<HistoryPart, "knowsMember"> | undefined {
  const { writtenAtMs, beginMs, isCut, knowsMember, entries } = (answer ?? {}) as Partial<
    Record<keyof HistoryPart, unknown>
  >;
  if (typeof writtenAtMs !== "number" || typeof beginMs !== "number" || !Array.isArray(entries)) {
    return undefined;
  }
  const aheadMs = writtenAtMs - (askedMs + answeredMs) / 2;
  // The measured difference can be wrong by half of the round trip. Most clocks are better than that.
  const isKnown = Math.abs(aheadMs) > (answeredMs - askedMs) / 2 + 1;
  return {
    name,
    beginMs,
    isCut: isCut === true,
    knowsMember: knowsMember === true,
    entries: entries.slice(-ENTRIES_MAX).map(fromArray).filter((entry) => entry !== undefined),
    clockAheadMs: isKnown ? Math.round(aheadMs) : 0,
  };
}
