/**
 * Reads the variables of `.env`. The package dotenv gives the values. But it skips a line that it cannot read, and cuts a
 * value at `#`, both in silence. So it gets only entries that have a clear form.
 */
import { parse } from "npm:dotenv@18.0.10";
import { decodeSavedText, lineError } from "./saved_text.ts";

export const ENV_FILE = ".env";

const SPACE_OR_COMMENT = /\s+|#[^\n]*/y;
const NAME = /(?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*=[ \t]*/y;
/** It can have several lines. It cannot have its own quote, because dotenv would keep the backslash of `\"`. */
const QUOTED_VALUE = /(?:'[^']*'|"[^"]*"|`[^`]*`)[ \t]*(?:#[^\n]*)?(?=\n|$)/y;
const PLAIN_VALUE = /[^#\n]*/y;

/** @throws {AppError} */
export function parseEnvFile(bytes: Uint8Array): Map<string, string> {
  const text = decodeSavedText(ENV_FILE, bytes);
  const variables = new Map<string, string>();
  let index = 0;
  while (index < text.length) {
    const skipped = matchAt(SPACE_OR_COMMENT, text, index);
    if (skipped !== undefined) {
      index += skipped[0].length;
      continue;
    }
    const start = matchAt(NAME, text, index);
    if (start === undefined) {
      throw lineError(ENV_FILE, text, index, "write NAME=VALUE. A name has letters, digits and '_'");
    }
    index += start[0].length;
    const value = valueAt(text, index);
    index += value.length;
    variables.set(start[1]!, parse(`NAME=${value}`)["NAME"]!);
  }
  return variables;
}

/** @returns the value as it is written. */
function valueAt(text: string, index: number): string {
  if (/['"`]/.test(text.charAt(index))) {
    const quoted = matchAt(QUOTED_VALUE, text, index);
    if (quoted !== undefined) return quoted[0];
    throw lineError(
      ENV_FILE,
      text,
      index,
      "close the quote at the end of the value. Inside, only other kinds of quotes are allowed",
    );
  }
  const [plain] = matchAt(PLAIN_VALUE, text, index)!;
  const end = index + plain.length;
  if (text[end] !== "#" || /[ \t]/.test(text[end - 1]!)) return plain;
  throw lineError(ENV_FILE, text, index, "put a value with '#' in quotes, or a space before a comment");
}

function matchAt(pattern: RegExp, text: string, index: number): RegExpExecArray | undefined {
  pattern.lastIndex = index;
  return pattern.exec(text) ?? undefined;
}
