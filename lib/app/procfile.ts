/** Reads a Procfile: lines of the form `NAME: COMMAND`. */
import { printableLine } from "../base/printable.ts";
import { decodeSavedText, lineError } from "./saved_text.ts";

const FILE = "Procfile";
const ENTRY = /^([\w-]{1,64})[ \t]*:[ \t]*(\S[^]*)$/;
/** Captures the character at which a line stops matching {@linkcode ENTRY}. */
const MISFIT = /^[\w-]*[ \t]*:?[ \t]*([^]?)/u;

/**
 * @param isExempt true for a line that is accepted even if it ends with a backslash.
 * @returns the shell commands, keyed by name.
 * @throws {AppError}
 */
export function parseProcfile(
  bytes: Uint8Array,
  isExempt = (_name: string, _command: string) => false,
): Map<string, string> {
  const text = decodeSavedText(FILE, bytes);
  const commands = new Map<string, string>();
  for (const { 0: whole, index } of text.matchAll(/[^\n]+/g)) {
    const line = whole.trim();
    if (line === "" || line.startsWith("#")) continue;
    const [, name, command] = ENTRY.exec(line) ?? [];
    if (name === undefined) throw lineError(FILE, text, index, `expected NAME: COMMAND${detailOf(line)}`);
    if (commands.has(name)) {
      throw lineError(FILE, text, index, `${name} is defined twice. Remove one of the lines`);
    }
    // Two backslashes stand for a literal one.
    if (command!.replaceAll("\\\\", "").endsWith("\\") && !isExempt(name, command!)) {
      throw lineError(
        FILE,
        text,
        index,
        "a backslash cannot continue a command. Put it on one line, or in a script",
      );
    }
    commands.set(name, command!);
  }
  return commands;
}

/** Names an invisible character, because the line would look correct in an editor or a terminal. */
function detailOf(line: string): string {
  const char = MISFIT.exec(line)![1]!;
  const isSpace = /\s/.test(char);
  if (!isSpace && printableLine(char) === char) return " on one line";
  const code = `U+${char.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}`;
  if (char === "\x1b") return `, but found a color code or another escape sequence (${code}). Remove it`;
  if (!isSpace) return `, but found an invisible character (${code}). Remove it`;
  return `, but found a ${
    char === "\u00a0" ? "no-break" : "special"
  } space (${code}). Replace it with an ordinary space`;
}
