/**
 * JSON encoding of the history requests and replies that agents exchange. See protocol.md C.15 for the messages that
 * carry them.
 */
import { type Entry, fromArray, toArray } from "../../history/entry.ts";
import { isEvent, limitEvents } from "../../history/event_share.ts";
import type { Witness } from "../../history/reports.ts";
import { ANSWER_BYTES_MAX } from "../../memberlist/messages/messages.ts";
import { encodeText } from "../../wire/text.ts";
import { fittingCount } from "../../base/fitting_count.ts";

/** Maximum number of bytes that a reply needs for everything other than its entries. */
const OVERHEAD_BYTES = 160;
/** Maximum number of entries in a reply. This bounds the time spent merging histories. */
const ENTRIES_MAX = 1_500;
/** Limits on the number and total size of user events in a reply. */
const EVENTS_MAX = 256;
const EVENT_BYTES_MAX = ANSWER_BYTES_MAX / 3;

/** The requested period. Both ends are given as "milliseconds ago", so clock skew between hosts doesn't matter. */
export interface HistoryPeriod {
  /** Ages of the oldest and newest entries to return, in milliseconds. */
  readonly beginAgeMs: number;
  readonly endAgeMs: number;
  /** The member to return entries for, or "" for all members. */
  readonly member: string;
}

/** The portion of an agent's history that is sent in reply to a request. */
export interface HistoryPart {
  readonly writtenAtMs: number;
  /**
   * The start of the period that the entries cover. This is later than the requested start if the reply was truncated,
   * or if the history doesn't go back far enough.
   */
  readonly beginMs: number;
  /** True if older entries were dropped to fit the size limit. */
  readonly isCut: boolean;
  /** True if the requested member appears anywhere in the history, even outside the requested period. */
  readonly knowsMember: boolean;
  readonly entries: readonly Entry[];
}

export function encodeHistoryRequest(period: HistoryPeriod): Uint8Array {
  return encodeText(JSON.stringify({ history: period }));
}

/** Validates the period of a request. */
export function historyPeriodOf(asked: unknown): HistoryPeriod | undefined {
  const { beginAgeMs, endAgeMs, member } = Object(asked);
  if (typeof beginAgeMs !== "number" || typeof endAgeMs !== "number" || typeof member !== "string") {
    return undefined;
  }
  return { beginAgeMs, endAgeMs, member };
}

/** Encodes a history reply. Call {@linkcode limitPart} first, so that the reply fits in a message. */
export function encodeHistoryPart(part: HistoryPart): Uint8Array {
  return encodeText(JSON.stringify({ ...part, entries: part.entries.map(toArray) }));
}

/** Shrinks `part` to fit in a message, first by aggregating old user events, then by dropping the oldest entries. */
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

/** Returns an entry's encoded size, including the separating comma. */
function bytesOf(entry: Entry): number {
  return encodeText(JSON.stringify(toArray(entry))).length + 1;
}

/**
 * Decodes another member's history and estimates its clock offset.
 * @param answer the parsed JSON reply.
 * @param askedMs when the request was sent, according to this host's clock.
 * @param answeredMs when the reply arrived, according to the same clock.
 * @returns undefined if the reply is not a history.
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
  // Ignore a clock offset that is within the measurement error (half the round-trip time). Most clocks are well
  // synchronized, so such an offset is probably noise.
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
