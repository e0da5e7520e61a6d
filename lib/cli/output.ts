/**
 * Formats tables the same way as HashiCorp's Serf, because scripts parse this output. The only difference is
 * that control characters in tables are escaped.
 */
import { goTrim, hexEscape } from "../base/go_text.ts";
import { printableLine } from "../base/printable.ts";
import { CommandFailure } from "./command.ts";
import type { ParsedFlags } from "./flags.ts";

const SURROGATE_PAIRS = /[\ud800-\udbff][\udc00-\udfff]/g;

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
  return text.length - (text.match(SURROGATE_PAIRS)?.length ?? 0);
}
