/**
 * Reads and writes the tags file, which preserves the agent's tags across restarts. The file contains a JSON object
 * with string values. See interfaces.md 2.9.
 */
import { SizeLimitError } from "../base/errors.ts";
import { compareBytewise, goQuote } from "../base/go_text.ts";
import type { Files } from "../platform/platform.ts";
import { TAGS_TOO_LONG_TEXT } from "../serf/options.ts";
import { META_BYTES_MAX } from "../memberlist/state/node_state.ts";
import { encodeTags } from "../serf/members/tags.ts";
import { decodeWholeText, failUnmarshal } from "../base/go_json.ts";
import { adviceOnForm } from "./json_advice.ts";
import { findForeignEncoding } from "./config/foreign_encoding.ts";
import { readJsonFile, writeJsonFile } from "./json_file.ts";

const FORM = '{"NAME": "VALUE"}';

/**
 * Returns the tags in the file, or undefined if the file does not exist yet.
 * @param warn called if the file is not encoded as UTF-8.
 * @throws {Error} with the message `Failed to read tags file: ...` or `Failed to decode tags file: ...`.
 */
export function readTagsFile(
  path: string,
  files: Files,
  warn?: (text: string) => void,
): Map<string, string> | undefined {
  if (!exists(path, files)) return undefined;
  return readJsonFile("tags", FORM, path, files, (json) => {
    const foreign = findForeignEncoding(json);
    if (foreign !== undefined) warn?.(`${path}:${foreign.line}: ${foreign.text}`);
    return decodeTags(json);
  });
}

/** False if the file is missing, or is not a regular file. @throws the same errors as {@linkcode readTagsFile}. */
export function differsFromTagsFile(path: string, tags: ReadonlyMap<string, string>, files: Files): boolean {
  const stored = files.stat(path)?.isFile === true ? readTagsFile(path, files) : undefined;
  // Compare with what writing `tags` would store, because bytes that aren't UTF-8 don't survive in JSON.
  return stored !== undefined && encodeTagsFile(stored) !== encodeTagsFile(decodeTags(encodeTagsFile(tags)));
}

/** Replaces the tags file. @throws {Error} `Failed to write tags file: ...`. */
export function writeTagsFile(path: string, tags: ReadonlyMap<string, string>, files: Files): Promise<void> {
  return writeJsonFile("tags", path, files, encodeTagsFile(tags));
}

/**
 * Checks that the encoded tags are not too long.
 * @param protocol Serf's protocol version.
 * @throws {SizeLimitError} `Encoded length of tags exceeds limit of 512 bytes`.
 */
export function checkTagsLength(tags: ReadonlyMap<string, string>, protocol: number): void {
  if (encodeTags(tags, protocol).length > META_BYTES_MAX) {
    throw new SizeLimitError(TAGS_TOO_LONG_TEXT);
  }
}

/** Encodes the tags file as JSON with a two-space indent, sorted keys and no trailing newline. */
export function encodeTagsFile(tags: ReadonlyMap<string, string>): string {
  const entries = [...tags].sort(([a], [b]) => compareBytewise(a, b));
  if (entries.length === 0) return "{}";
  return `{\n${entries.map(([key, value]) => `  ${goString(key)}: ${goString(value)}`).join(",\n")}\n}`;
}

function exists(path: string, files: Files): boolean {
  try {
    return files.stat(path) !== undefined;
  } catch {
    // Treat the file as missing if `stat` fails, as HashiCorp's agent does. The underlying problem is reported the next
    // time the file is written.
    return false;
  }
}

function decodeTags(json: string): Map<string, string> {
  const value = decodeWholeText(json);
  if (value === null) return new Map();
  if (typeof value !== "object" || Array.isArray(value)) {
    failUnmarshal(value, "map[string]string", `. ${adviceOnForm(FORM)}`);
  }
  const tags = new Map<string, string>();
  for (const [key, tag] of Object.entries(value as object)) {
    if (tag !== null && typeof tag !== "string") failUnmarshal(tag, "string", valueAdvice(key, tag));
    tags.set(key, tag ?? "");
  }
  return tags;
}

/** Encodes a string as JSON with Go's escaping rules, which make the result safe to embed in HTML. */
function goString(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (char) => "\\u" + char.charCodeAt(0).toString(16).padStart(4, "0"),
  );
}

/** A nested value usually comes from copying a config file's `{"tags": {...}}`, which quotes would not fix. */
function valueAdvice(key: string, value: unknown): string {
  // No valid name is longer than all tags together may be.
  const name = goQuote(key.slice(0, META_BYTES_MAX));
  return typeof value === "object"
    ? `. The value of the tag ${name} cannot be nested. Write the file as ${FORM}`
    : `. Put the value of the tag ${name} in double quotes`;
}
