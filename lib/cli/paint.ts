/** Helpers for coloring text and fitting it to the terminal width. */
import { printableLine } from "../base/printable.ts";
import type { Platform } from "../platform/platform.ts";

const CODES = { red: 31, green: 32, yellow: 33, bold: 1, dim: 2 } as const;
export type Colour = keyof typeof CODES;

/** Returns the text with the control characters that colour it in a terminal. */
export type Paint = (colour: Colour, text: string) => string;

/**
 * @returns a function that colours text. Without a terminal, or if the user wants no colours (https://no-color.org), it
 *   returns the text unchanged.
 */
export function paintFor(platform: Pick<Platform, "ui" | "env">): Paint {
  const isPlain = !platform.ui.isTerminal || (platform.env("NO_COLOR") ?? "") !== "" ||
    platform.env("TERM") === "dumb";
  return isPlain ? (_, text) => text : (colour, text) => `\x1b[${CODES[colour]}m${text}\x1b[0m`;
}

/**
 * Escapes control characters, and shortens or pads the text to `width` characters. If `width` is less than 4, a text
 * that is too long becomes "".
 * @param isLast true for the last column, which is not padded.
 */
export function fit(text: string, width: number, isLast = false): string {
  const chars = [...printableLine(text)];
  if (chars.length > width) return width < 4 ? "" : `${chars.slice(0, width - 3).join("")}...`;
  return isLast ? chars.join("") : chars.join("") + " ".repeat(width - chars.length);
}

/** Like {@linkcode fit}, but removes the middle: names that are alike often differ at their end. */
export function fitName(text: string, width: number): string {
  const chars = [...printableLine(text)];
  if (chars.length <= width || width < 8) return fit(text, width);
  const end = Math.floor((width - 3) / 2);
  return `${chars.slice(0, width - 3 - end).join("")}...${chars.slice(-end).join("")}`;
}

/**
 * Breaks a text at spaces into lines of at most `width` characters. A word that is longer is not broken.
 * @param indent the start of each line; included in `width`.
 */
export function wrapText(text: string, width: number, indent = ""): string {
  return wrapWords(printableLine(text).split(" "), width, indent);
}

/**
 * Like {@linkcode wrapText}, but never breaks a command between backticks. A shell would run the second line of a pasted
 * command as a command of its own.
 */
export function wrapAdvice(text: string, width: number, indent: string): string {
  return wrapWords(printableLine(text).match(/(?:`[^`]*`|[^ ])+/g) ?? [], width, indent);
}

/** Sets off the lines that a command has printed. They are never shortened, because the cause can be at their end. */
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
