/**
 * Parses the environment variables in a `.env` file, using the dotenv package. Entries are validated first, because
 * dotenv silently skips malformed lines and truncates values at `#`.
 */
import { parse } from "npm:dotenv@18.0.10";
import { ENV_FILE } from "../base/app_file_names.ts";
import { decodeSavedText, lineAt, lineError } from "./saved_text.ts";

const SPACE_OR_COMMENT = /\s+|#[^\n]*/y;
const NAME = /(?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*=[ \t]*/y;
/**
 * A quoted value can span several lines. It cannot contain the enclosing quote character, because dotenv would keep the
 * backslash in `\"`.
 */
const QUOTED_VALUE = /('[^']*'|"[^"]*"|`[^`]*`)[ \t]*(?:#[^\n]*)?(?=\n|$)/y;
const PLAIN_VALUE = /[^#\n]*/y;
const REFERENCE = /\$\{?([A-Za-z_]\w*)/g;
/** The maximum number of line numbers listed in a note. */
const NOTED_LINES_MAX = 5;

interface Entry {
  readonly name: string;
  readonly value: string;
  readonly hasSingleQuotes: boolean;
  /** The offsets in the file's text at which the value starts and ends, including any quotes. */
  readonly index: number;
  readonly end: number;
}

export function isVariableName(text: string): boolean {
  return /^[A-Za-z_]\w*$/.test(text);
}

/** @throws {AppError} */
export function parseEnvFile(bytes: Uint8Array): Map<string, string> {
  const entries = entriesOf(decodeSavedText(ENV_FILE, bytes));
  return new Map(entries.map(({ name, value }) => [name, value]));
}

/** Notes about entries that may not work as their author expects. No note quotes a value. @throws {AppError} */
export function notesOnEnvFile(bytes: Uint8Array): string[] {
  const text = decodeSavedText(ENV_FILE, bytes);
  const entries = entriesOf(text);
  const known = new Set(["PATH", "DATA_DIR", ...entries.map(({ name }) => name)]);
  const hasReference = ({ value, hasSingleQuotes }: Entry) =>
    !hasSingleQuotes && value.matchAll(REFERENCE).some(([, name]) => known.has(name!));
  const noteOn = (found: readonly Entry[], what: string) => {
    const lines = found.slice(0, NOTED_LINES_MAX).map(({ index }) => lineAt(text, index)).join(", ");
    const more = found.length > NOTED_LINES_MAX ? " and more" : "";
    return found.length === 0
      ? []
      : [`${ENV_FILE}, line${found.length > 1 ? "s" : ""} ${lines}${more}: ${what}`];
  };
  return [
    ...entries.some(({ name }) => name === "PORT") ? ["PORT in .env is ignored"] : [],
    ...noteOn(entries.filter(hasReference), "$NAME is not expanded, so write out its value"),
    ...noteOn(entries.filter(({ name }) => name === "DATA_DIR"), "overrides this host's DATA_DIR"),
  ];
}

/** @throws {AppError} */
export function entriesOf(text: string): Entry[] {
  const entries: Entry[] = [];
  let index = 0;
  while (index < text.length) {
    const skipped = matchAt(SPACE_OR_COMMENT, text, index);
    if (skipped !== undefined) {
      index += skipped[0].length;
      continue;
    }
    const start = matchAt(NAME, text, index);
    if (start === undefined) {
      throw lineError(
        ENV_FILE,
        text,
        index,
        "expected NAME=VALUE. Names may contain letters, digits and '_'",
      );
    }
    index += start[0].length;
    const written = valueAt(text, index);
    const value = parse(`NAME=${written}`)["NAME"]!;
    const end = index + (matchAt(QUOTED_VALUE, text, index)?.[1] ?? written.trimEnd()).length;
    entries.push({ name: start[1]!, value, hasSingleQuotes: written.startsWith("'"), index, end });
    index += written.length;
  }
  return entries;
}

/** Returns the raw text of the value, including any quotes. */
function valueAt(text: string, index: number): string {
  if (/['"`]/.test(text.charAt(index))) {
    const quoted = matchAt(QUOTED_VALUE, text, index);
    if (quoted !== undefined) return quoted[0];
    throw lineError(
      ENV_FILE,
      text,
      index,
      "close the quote at the end of the value. Quotes inside the value must be of a different kind",
    );
  }
  const [plain] = matchAt(PLAIN_VALUE, text, index)!;
  const end = index + plain.length;
  if (text[end] !== "#" || /[ \t]/.test(text[end - 1]!)) return plain;
  throw lineError(
    ENV_FILE,
    text,
    index,
    "quote a value that contains '#', or put a space before the comment",
  );
}

function matchAt(pattern: RegExp, text: string, index: number): RegExpExecArray | undefined {
  pattern.lastIndex = index;
  return pattern.exec(text) ?? undefined;
}
