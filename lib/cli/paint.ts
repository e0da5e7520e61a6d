/** Helpers for coloring text and fitting it to the terminal width. */
import { printableLine } from "../base/printable.ts";
import type { Platform } from "../platform/platform.ts";

const CODES = { red: 31, green: 32, yellow: 33, bold: 1, dim: 2 } as const;
export type Colour = keyof typeof CODES;

/** Wraps text in the escape sequences that color it in a terminal. */
export type Paint = (colour: Colour, text: string) => string;

/**
 * Returns a function that colors text. The function leaves text unchanged if the output is not a terminal, or if the
 * user disabled colors (https://no-color.org).
 */
export function paintFor(platform: Pick<Platform, "ui" | "env">): Paint {
  const isPlain = !platform.ui.isTerminal || (platform.env("NO_COLOR") ?? "") !== "" ||
    platform.env("TERM") === "dumb";
  return isPlain ? (_, text) => text : (colour, text) => `\x1b[${CODES[colour]}m${text}\x1b[0m`;
}

/**
 * Escapes control characters, then truncates or pads the text to `width` characters. If `width` is less than 4, text
 * that doesn't fit becomes "".
 * @param isLast true for the last column, which is not padded.
 */
export function fit(text: string, width: number, isLast = false): string {
  const chars = [...printableLine(text)];
  if (chars.length > width) return width < 4 ? "" : `${chars.slice(0, width - 3).join("")}...`;
  return isLast ? chars.join("") : chars.join("") + " ".repeat(width - chars.length);
}

/** Like {@linkcode fit}, but truncates the middle, because similar names often differ only at the end. */
export function fitName(text: string, width: number): string {
  const chars = [...printableLine(text)];
  if (chars.length <= width || width < 8) return fit(text, width);
  const end = Math.floor((width - 3) / 2);
  return `${chars.slice(0, width - 3 - end).join("")}...${chars.slice(-end).join("")}`;
}

/**
 * Wraps text at spaces into lines of at most `width` characters. Longer words are not split.
 * @param indent the prefix for each line, which counts toward `width`.
 */
export function wrapText(text: string, width: number, indent = ""): string {
  return wrapWords(printableLine(text).split(" "), width, indent);
}

/**
 * Like {@linkcode wrapText}, but never wraps a command in backticks. If the user pasted a wrapped command, the shell
 * would run each line separately.
 */
export function wrapAdvice(text: string, width: number, indent: string): string {
  return wrapWords(printableLine(text).match(/(?:`[^`]*`|[^ ])+/g) ?? [], width, indent);
}

/** Formats a command's output as a quoted block. Lines are never truncated, because the cause may be at the end. */
export function quotedLines(lines: readonly string[], paint: Paint): string[] {
  return lines.map((line) => `  ${paint("dim", "|")} ${printableLine(line)}`);
}

function wrapWords(words: readonly string[], width: number, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const word of words) {
    if (line.length > indent.length && line.length + word.length + 1 > width) {
      lines.push(line);
      line = indent;
    }
    line += (line.length > indent.length ? " " : "") + word;
  }
  return [...lines, line].join("\n");
}
