/**
 * Builds the shell commands that Serf suggests to users. Arguments must be quoted safely, because they can come from
 * any member, and users often run the commands as root.
 *
 * The commands are safe to include in messages as is, because they never contain line breaks, invisible characters or
 * backticks.
 */
import { DASH } from "./dashes.ts";
import { unicodePattern } from "./unicode_pattern.ts";
import { printableLine } from "./printable.ts";

/** The last argument of a command: the name of a member, or the path of a file. */
export type Operand = { readonly name: string } | { readonly path: string };

/** Matches a word that needs no quotes. */
const PLAIN = /^[\w.:/-]+$/;
/**
 * Matches what single quotes do not protect in every shell (sh, fish, PowerShell, cmd), and spaces that a browser changes
 * when they are copied.
 */
const UNQUOTABLE = unicodePattern(String.raw`['"\x60\\&|<>^%\u2018-\u201f]| {2}|(?! )\p{Zs}`);
/**
 * Matches text that cannot be passed as an argument: a NUL byte ends the argument, `$(...)` strips trailing newlines,
 * and this program reads its arguments as UTF-8. The command would then act on another member or file.
 */
const UNWRITABLE = unicodePattern(String.raw`\0|\n$|\p{Cs}`);
const LEADING_DASH = new RegExp(`^${DASH}`);

/**
 * Returns a command for a POSIX shell, such as `serf force-leave 'web 1'`. If the operand cannot be passed as an
 * argument, the placeholder `NAME` or `FILE` is used instead.
 * @param start the program and its fixed arguments, as they are typed. It must accept `--` before a name.
 */
export function shellCommand(start: string, operand: Operand): string {
  if ("path" in operand) {
    // BSD's chmod and chown accept no `--` after their first argument.
    return `${start} ${quoted(operand.path.replace(/^-/, "./-")) ?? "FILE"}`;
  }
  const { name } = operand;
  const word = shellWord(name) ?? "NAME";
  return `${start} ${looksLikeFlag(name) ? "-- " : ""}${word}`;
}

/** Returns a command that removes Windows line endings. On macOS, `sed -i` would treat the path as its expression. */
export function lineEndsCommand(path: string, os: string): string {
  return shellCommand(`${os === "darwin" ? "perl -pi -e" : "sed -i"} 's/\\r$//'`, { path });
}

/** True if this program would take the word for a flag, unless `--` comes before it. */
export function looksLikeFlag(word: string): boolean {
  return LEADING_DASH.test(word);
}

/** Quotes text if necessary. @returns undefined if it cannot be passed as an argument. */
export function shellWord(text: string): string | undefined {
  return PLAIN.test(text) ? text : quoted(text);
}

function quoted(text: string): string | undefined {
  if (UNWRITABLE().test(text)) return undefined;
  if (!UNQUOTABLE().test(text) && printableLine(text) === text) return `'${text}'`;
  // Debian's sh does not support `$'...'`. A leading hyphen is escaped because printf would read it as an option.
  return `"$(printf '${text.replace(/^-|[^\w./-]/gu, octal)}')"`;
}

/** Returns the UTF-8 bytes of a character as escapes of printf. */
function octal(char: string): string {
  return Array.from(new TextEncoder().encode(char), (byte) => `\\${byte.toString(8).padStart(3, "0")}`).join(
    "",
  );
}
