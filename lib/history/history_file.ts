/**
 * Encodes and decodes history files. A history file contains:
 * - One line with the format version.
 * - One line with the node's name. It is missing in old files.
 * - One line per entry.
 *
 * If the file is emptied while the agent runs, for example by logrotate's `copytruncate`, only entries follow.
 *
 * When an incident recurs, its entry is appended again with a higher count. The new line supersedes the old line.
 */
import { parseJson } from "../base/json.ts";
import { type Entry, fromArray, toArray } from "./entry.ts";
import { fittingCount } from "../base/fitting_count.ts";

export const FORMAT_LINE = "serf-history 1\n";

/** The error for a file that is not a history file. It doesn't quote the contents, which may be secret. */
export const NO_HISTORY = "the file has no history that this version can read";

export interface HistoryFile {
  /** The name of the node that wrote the file, if the file has it. */
  readonly node: string | undefined;
  /** Oldest first. */
  readonly entries: readonly Entry[];
  /**
   * False if the last line is incomplete, for example after a crash. An appended entry would become part of that line.
   */
  readonly isWhole: boolean;
}

const encoder = new TextEncoder();

export function encodeEntry(entry: Entry): Uint8Array {
  return encoder.encode(lineOf(entry));
}

/** Returns a file with the newest entries that fit into `bytesMax`. */
export function encodeHistoryFile(node: string, entries: readonly Entry[], bytesMax: number): Uint8Array {
  const lines = entries.map(lineOf);
  const first = lines.length -
    fittingCount(lines.toReversed(), bytesMax, (line) => encoder.encode(line).length);
  return encoder.encode(`${FORMAT_LINE}${JSON.stringify({ node })}\n${lines.slice(first).join("")}`);
}

/**
 * Skips damaged lines, and lines that only newer versions understand.
 * @throws {Error} if the file is not a history file.
 */
export function decodeHistoryFile(bytes: Uint8Array): HistoryFile {
  // After a power failure, the file may contain zero bytes in place of text.
  const text = new TextDecoder().decode(bytes).replaceAll("\0", "");
  if (FORMAT_LINE.startsWith(text)) return { node: undefined, entries: [], isWhole: false };
  const hasHeader = text.startsWith(FORMAT_LINE);
  if (!hasHeader && !wasEmptied(text)) throw new Error(NO_HISTORY);
  const lines = text.slice(hasHeader ? FORMAT_LINE.length : 0).split("\n");
  const isWhole = lines.pop() === "";
  const values = lines.map(parseJson);
  const node = (values[0] as { node?: unknown } | null | undefined)?.node;
  return { node: typeof node === "string" ? node : undefined, entries: entriesOf(values), isWhole };
}

/** True if the first line that isn't blank is an entry, or if there is no such line. */
function wasEmptied(text: string): boolean {
  const [first] = text.trimStart().split("\n", 1);
  return first === "" || fromArray(parseJson(first!)) !== undefined;
}

function entriesOf(values: readonly unknown[]): Entry[] {
  // A Map keeps the position of a key when its value is replaced.
  const entries = new Map<string | number, Entry>();
  for (const [i, entry] of values.map(fromArray).entries()) {
    if (entry === undefined) continue;
    const { atMs, kind, about, detail, count } = entry;
    entries.set(count === undefined ? i : JSON.stringify([atMs, kind, about, detail]), entry);
  }
  return [...entries.values()];
}

function lineOf(entry: Entry): string {
  return JSON.stringify(toArray(entry)) + "\n";
}
