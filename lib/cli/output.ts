/**
 * Formats tables and JSON the same way as HashiCorp's Serf, because scripts parse this output. The only difference is
 * that control characters in tables are escaped.
 */
import { compareBytewise, goTrim, hexEscape } from "../base/go_text.ts";
import { printableLine } from "../base/printable.ts";
import { CommandFailure } from "./command.ts";
import type { ParsedFlags } from "./flags.ts";

/** Reads the `-format` flag. @throws {CommandFailure} `Encoding error: Invalid output format "xml"`. */
export function readFormat(flags: ParsedFlags): "text" | "json" {
  const format = flags.text("format") ?? "text";
  if (format === "text" || format === "json") return format;
  throw new CommandFailure(`Encoding error: Invalid output format "${format}"`);
}

/**
 * A template tag for text output. It escapes control characters in the interpolated values, because names, tags and
 * addresses can come from other hosts.
 */
export function printable(
  parts: TemplateStringsArray,
  ...values: readonly (string | number | boolean)[]
): string {
  return String.raw({ raw: parts }, ...values.map((value) => printableLine(String(value))));
}

/**
 * Formats rows as left-aligned columns separated by two spaces. Escapes control characters and trims each cell.
 *
 * @param rows one string per line. `|` separates the cells, so a `|` in a name starts another column. Rows can have
 *   different numbers of cells.
 * @returns the whole table, without leading or trailing whitespace.
 */
export function columnize(rows: readonly string[]): string {
  const table = rows.map((row) => printableLine(row).split("|").map(goTrim));
  const widths: number[] = [];
  for (const cells of table) {
    for (let i = 0; i < cells.length; i++) widths[i] = Math.max(widths[i] ?? 0, codePoints(cells[i]!));
  }
  const lines = table.map((cells) => {
    let line = "";
    const last = cells.length - 1;
    for (let i = 0; i < last; i++) line += cells[i]! + " ".repeat(widths[i]! - codePoints(cells[i]!) + 2);
    return line + cells[last]!;
  });
  return goTrim(lines.join("\n"));
}

/**
 * Escapes a member's name for a table, so that it cannot look like several columns or like another name. Escapes `|`,
 * spaces at both ends, repeated spaces, and special spaces such as U+00A0. A single space between two words stays.
 */
export function nameCell(name: string): string {
  return name.replace(/\||^ | (?= |$)|[\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000]/g, hexEscape);
}

function codePoints(text: string): number {
  let count = text.length;
  for (let i = 0; i + 1 < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0xd800 && unit < 0xdc00) count--;
  }
  return count;
}

/**
 * A value that {@linkcode goJson} accepts. In the JSON, the keys of a Map are sorted. The keys of an object keep their
 * order.
 */
export type JsonValue =
  | null
  | boolean
  | number
  | string
  | readonly JsonValue[]
  | ReadonlyMap<string, JsonValue>
  | { readonly [key: string]: JsonValue };

/** Formats JSON with two spaces of indent per level, and with the same escapes as Go. */
export function goJson(value: JsonValue, indent = ""): string {
  if (typeof value === "string") return goJsonString(value);
  if (value === null || typeof value !== "object") return String(value);
  const inner = indent + "  ";
  if (Array.isArray(value)) {
    return bracket("[", "]", value.map((item: JsonValue) => inner + goJson(item, inner)), indent);
  }
  const entries: [string, JsonValue][] = value instanceof Map
    ? [...value].sort(([a], [b]) => compareBytewise(a, b))
    : Object.entries(value);
  const lines = entries.map(([key, item]) => `${inner}${goJsonString(key)}: ${goJson(item, inner)}`);
  return bracket("{", "}", lines, indent);
}

function bracket(open: string, close: string, lines: readonly string[], indent: string): string {
  return lines.length === 0 ? open + close : `${open}\n${lines.join(",\n")}\n${indent}${close}`;
}

/**
 * Returns `text` as a JSON string, with the same escapes as Go. Go also escapes `<`, `>` and `&`, which have a meaning
 * in HTML. `text` can contain lone surrogates, which the message decoder uses for invalid UTF-8 (wire/text.ts). This
 * function replaces each of them with U+FFFD, as Go does.
 */
function goJsonString(text: string): string {
  // deno-lint-ignore no-control-regex
  return `"${text.replace(/[\x00-\x1f"\\<>&\u2028\u2029\ud800-\udfff]/gu, jsonEscape)}"`;
}

function jsonEscape(char: string): string {
  if (char >= "\ud800") return "\\ufffd";
  if ('"\\\n\r\t'.includes(char)) return JSON.stringify(char).slice(1, -1);
  return "\\u" + char.charCodeAt(0).toString(16).padStart(4, "0");
}
