/**
 * The format of the file of positions: a line with the version, then one JSON object for each change. A line is whole or
 * does not count. See interfaces.md 5.
 */
import { NUMBER_MAX } from "../events/event_messages.ts";

export const POSITIONS_HEADER = "serf-events 1\n";

/** `done` has pairs of a first and a last number. `atMs` and `lTime` are those of the log's last event. */
export type LogPosition = readonly [
  id: number,
  atMs: number,
  lTime: string,
  mergePoint: number,
  done: readonly number[],
];

/** Times are milliseconds since the Unix epoch. Lamport times are decimal texts, because they have 64 bits. */
export interface PositionLine {
  /** The highest Lamport time of a delivered event and of the floor. */
  readonly clock: string;
  /** When the line was written. */
  readonly atMs?: number | undefined;
  /** The name of the node. Only in the first line. */
  readonly node?: string | undefined;
  /** The cluster, and the floor of the membership. Only in the first line. */
  readonly joined?: readonly [cluster: number, atMs: number, lTime: string] | undefined;
  /** The latest possible time of that floor. It leaves out the times in which the node did not run. */
  readonly joinedByMs?: number | undefined;
  /** The highest stamp of the skipped events. */
  readonly floor?: number | undefined;
  readonly logs?: readonly LogPosition[] | undefined;
  /** For entries of `logs`: the missing events up to this number were reported. */
  readonly reported?: readonly (readonly [id: number, number: number])[] | undefined;
  /** For entries of `logs` with skipped events: the first accepted number; 0 for none. */
  readonly firsts?: readonly (readonly [id: number, number: number])[] | undefined;
  /** The newest coalescing event of each name. */
  readonly names?:
    | readonly (readonly [key: string, log: number, number: number, stamp: number])[]
    | undefined;
  /** Copies from push/pulls that now wait for their numbered twin (true), or no longer do. */
  readonly copies?: readonly (readonly [key: string, waits: boolean])[] | undefined;
  /** The records of the journal. */
  readonly records?: readonly unknown[] | undefined;
}

/** The lines before the first damaged one. None if the text has another version, or is another kind of file. */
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
  let line;
  try {
    line = JSON.parse(text);
  } catch {
    return undefined;
  }
  const isValid = isLamportTime(line?.clock) &&
    Object.entries(OPTIONAL_FIELDS).every(([key, check]) => line[key] === undefined || check(line[key]));
  return isValid ? line : undefined;
}
