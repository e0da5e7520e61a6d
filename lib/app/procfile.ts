/** Reads a Procfile: lines of the form `NAME: COMMAND`. */
import { decodeSavedText, lineError } from "./saved_text.ts";

const FILE = "Procfile";
const ENTRY = /^([\w-]{1,64})[ \t]*:[ \t]*(\S[^]*)$/;

/** @returns the shell commands, keyed by name. @throws {AppError} */
export function parseProcfile(bytes: Uint8Array): Map<string, string> {
  const text = decodeSavedText(FILE, bytes);
  const commands = new Map<string, string>();
  for (const { 0: whole, index } of text.matchAll(/[^\n]+/g)) {
    const line = whole.trim();
    if (line === "" || line.startsWith("#")) continue;
    const [, name, command] = ENTRY.exec(line) ?? [];
    if (name === undefined) throw lineError(FILE, text, index, "expected NAME: COMMAND on one line");
    if (commands.has(name)) {
      throw lineError(FILE, text, index, `${name} is defined twice. Remove one of the lines`);
    }
    commands.set(name, command!);
  }
  return commands;
}
