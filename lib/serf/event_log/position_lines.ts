/**
 * Defines and parses the format of the position file, which records the delivered user events. A version line is
 * followed by one line of JSON per change. An incomplete line is ignored. See the section "The snapshot file"
 * (interfaces.md 5).
 */
import { parseJson } from "../../base/json.ts";
import { NUMBER_MAX } from "../events/event_messages.ts";

export const POSITIONS_HEADER = "serf-events 1\n";

/**
 * The saved state of one sender's event log:
 * - `atMs`, `lTime`: the wall-clock time and Lamport time of the last event
 * - `done`: the ranges of delivered or skipped events, flattened to `[from, to, from, to, ...]`
 */
export type LogPosition = readonly [
  id: number,
  atMs: number,
  lTime: string,
  mergePoint: number,
  done: readonly number[],
];

/**
 * One line of the position file. Wall-clock times are Unix milliseconds. Lamport times are stored as decimal strings,
 * because they need 64 bits.
 */
export interface PositionLine {
  /** An upper bound on the Lamport times of all delivered or skipped events. */
  readonly clock: string;
  /** When the line was written. */
  readonly atMs?: number | undefined;
  /** The node name. Present only in the first line. */
  readonly node?: string | undefined;
  /**
   * The ID of the cluster that this node joined, and the time from which this node should receive events. Present only
   * in the first line.
   */
  readonly joined?: readonly [cluster: number, atMs: number, lTime: string] | undefined;
  /**
   * An upper bound on when this node joined the cluster. Unlike the time in `joined`, this estimate assumes that no
   * time passed while the node was down.
   */
  readonly joinedByMs?: number | undefined;
  /** The highest timestamp of any skipped event. */
  readonly floor?: number | undefined;
  readonly logs?: readonly LogPosition[] | undefined;
  /** For each entry in `logs`, the highest event number that was reported as missed. */
  readonly reported?: readonly (readonly [id: number, number: number])[] | undefined;
  /**
   * The sequence number of the first event that this node accepted from each log, or 0 if none was accepted. Logs
   * without skipped events are omitted.
   */
  readonly firsts?: readonly (readonly [id: number, number: number])[] | undefined;
  /** The newest delivered event for each event name. Includes only events that allow coalescing. */
  readonly names?:
    | readonly (readonly [key: string, log: number, number: number, stamp: number])[]
    | undefined;
  /**
   * The delivered events that came from a push/pull, recorded so that they are not delivered twice. `waits` is true
   * until the same event also arrives through the event log.
   */
  readonly copies?: readonly (readonly [key: string, waits: boolean])[] | undefined;
  /** Records added through `EventJournal`. */
  readonly records?: readonly unknown[] | undefined;
}

/** Parses the file, stopping at the first corrupt line. Returns no lines if the file type or version is wrong. */
export function parsePositions(text: string): PositionLine[] {
  const lines: PositionLine[] = [];
  if (!text.startsWith(POSITIONS_HEADER)) return lines;
  let end: number;
  for (let start = POSITIONS_HEADER.length;; start = end + 1) {
    end = text.indexOf("\n", start);
    if (end < 0) break;
    const line = parseLine(text.slice(start, end));
    if (line === undefined) break;
    lines.push(line);
  }
  return lines;
}

type Check = (value: unknown) => boolean;

const isText: Check = (value) => typeof value === "string";
const isFlag: Check = (value) => typeof value === "boolean";
const isId: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const isNumber: Check = (value) => isId(value) && (value as number) <= NUMBER_MAX;
const isLamportTime: Check = (value) =>
  typeof value === "string" && /^\d{1,20}$/.test(value) && BigInt(value) < 2n ** 64n;
const tuple = (...checks: Check[]): Check => (value) =>
  Array.isArray(value) && value.length === checks.length && checks.every((check, i) => check(value[i]));
const list = (check: Check): Check => (value) => Array.isArray(value) && value.every(check);

const isRanges: Check = (value) =>
  list(isNumber)(value) &&
  (value as number[]).every((number, i, all) => i % 2 === 1 || number >= 1 && number <= (all[i + 1] ?? 0));

const OPTIONAL_FIELDS: Readonly<Record<string, Check>> = {
  atMs: isId,
  node: isText,
  joinedByMs: isId,
  joined: tuple(isId, isId, isLamportTime),
  reported: list(tuple(isId, isNumber)),
  firsts: list(tuple(isId, isNumber)),
  floor: isNumber,
  logs: list(tuple(isId, isId, isLamportTime, isNumber, isRanges)),
  names: list(tuple(isText, isId, isNumber, isNumber)),
  copies: list(tuple(isText, isFlag)),
  records: Array.isArray,
};

function parseLine(text: string): PositionLine | undefined {
  const line = Object(parseJson(text));
  const isValid = isLamportTime(line.clock) &&
    Object.entries(OPTIONAL_FIELDS).every(([key, check]) => line[key] === undefined || check(line[key]));
  return isValid ? line : undefined;
}
