/**
 * Parses the environment variables in a `.env` file, using the dotenv package. Entries are validated first, because
 * dotenv silently skips malformed lines and truncates values at `#`.
 */
import { Buffer } from "node:buffer";
import { parse } from "npm:dotenv@18.0.10";
import { ENV_FILE } from "../app_contract/file_names.ts";
import { decodeSavedText, lineError, TEXT_BYTES_MAX } from "./saved_text.ts";

const SPACE_OR_COMMENT = /\s+|#[^\n]*/y;
const NAME = /(?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*=[ \t]*/y;
/**
 * A quoted value can span several lines. It cannot contain the enclosing quote character, because dotenv would keep the
 * backslash in `\"`.
 */
const QUOTED_VALUE = /('[^']*'|"[^"]*"|`[^`]*`)[ \t]*(?:#[^\n]*)?(?=\n|$)/y;
const PLAIN_VALUE = /[^#\n]*/y;
const REST_OF_LINE = /[^\n]*/y;
/** Loaders disagree on whether a backslash or a second `$` escapes a reference, so neither form is expanded. */
export const REFERENCE = /(?<![\\$])\$\{([A-Za-z_]\w*)\}/g;
/** This comment makes any value literal. It is needed for text that single quotes cannot hold. */
export const LITERAL_COMMENT = " # serf: literal";
export const LITERAL_MARK = /^[ \t]*#[ \t]*serf: literal\b/;
/** References can double a value's length on every line. */
const EXPANDED_BYTES_MAX = 8 * TEXT_BYTES_MAX;
/** Linux starts no program that has a longer `NAME=VALUE`. See `MAX_ARG_STRLEN` in execve(2), which includes a NUL. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1;

export interface Entry {
  readonly name: string;
  /** The value without its quotes. References are not expanded. */
  readonly value: string;
  /** The value as the file has it, including any quotes. */
  readonly written: string;
  /** True if the author has ruled out any other meaning, with single quotes or {@linkcode LITERAL_COMMENT}. */
  readonly isLiteral: boolean;
  /** The variables that are expanded in the value. */
  readonly references: readonly string[];
  /** The offsets in the file's text at which the value starts and ends, including any quotes. */
  readonly index: number;
  readonly end: number;
}

export function isVariableName(text: string): boolean {
  return /^[A-Za-z_]\w*$/.test(text);
}

/** @param dataDirectory the value of `${DATA_DIR}`, unless the file sets it. @throws {AppError} */
export function parseEnvFile(bytes: Uint8Array, dataDirectory: string): Map<string, string> {
  const text = decodeSavedText(ENV_FILE, bytes);
  const variables = new Map<string, string>();
  const entries = entriesOf(text);
  let addedBytes = 0;
  for (const { name, value, references, index } of entries) {
    const known = new Set(references);
    const expand = (reference: string, other: string) => {
      if (!known.has(other)) return reference;
      const replacement = variables.get(other) ?? dataDirectory;
      addedBytes += Buffer.byteLength(replacement);
      if (addedBytes <= EXPANDED_BYTES_MAX) return replacement;
      throw lineError(ENV_FILE, text, index, "the expanded values are too long. Use fewer references");
    };
    variables.set(name, value.replace(REFERENCE, expand));
  }
  for (const [name, value] of variables) {
    if (Buffer.byteLength(`${name}=${value}`) <= VARIABLE_BYTES_MAX) continue;
    const { index } = entries.findLast((entry) => entry.name === name)!;
    throw lineError(
      ENV_FILE,
      text,
      index,
      "the expanded variable exceeds Linux's limit of 128 KiB. Shorten it, or split it into several",
    );
  }
  return variables;
}

/** @throws {AppError} */
export function entriesOf(text: string): Entry[] {
  const entries: Entry[] = [];
  const expandable = new Set(["DATA_DIR"]);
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
        "expected NAME=VALUE. Names may contain letters, digits and '_'. Quote a value that spans several lines",
      );
    }
    index += start[0].length;
    const name = start[1]!;
    const rest = valueAt(text, index);
    const value = parse(`NAME=${rest}`)["NAME"]!;
    const written = matchAt(QUOTED_VALUE, text, index)?.[1] ?? rest.trimEnd();
    const isLiteral = written.startsWith("'") ||
      LITERAL_MARK.test(matchAt(REST_OF_LINE, text, index + written.length)![0]);
    const references = isLiteral || written.startsWith("`")
      ? []
      : Array.from(value.matchAll(REFERENCE), ([, other]) => other!).filter((other) => expandable.has(other));
    entries.push({ name, value, written, isLiteral, references, index, end: index + written.length });
    // The process gets another PORT than the one in the file.
    if (name !== "PORT") expandable.add(name);
    index += rest.length;
  }
  return entries;
}

/** Returns the raw text of the value, including any quotes and the comment after them. */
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
