/**
 * Derives the version string from a payload. CLI commands avoid importing this file, because loading `node:crypto`
 * would double their startup time.
 */
import { createHash } from "node:crypto";
import { printableLine } from "../base/printable.ts";
import { decodeText } from "../wire/text.ts";

const SHOWN_BYTES_MAX = 64;
/** The length of the hash that is shown in place of a long payload. */
const HASH_DIGITS = 16;
const LINE_END = 0x0a;

/**
 * Returns the payload itself if it is short and printable, or its hash otherwise. A trailing newline is ignored,
 * because handlers always receive one anyway.
 */
export function versionOf(payload: Uint8Array | null): string {
  if (payload === null) return "";
  const bytes = payload.at(-1) === LINE_END ? payload.subarray(0, -1) : payload;
  const text = bytes.length > SHOWN_BYTES_MAX ? undefined : decodeText(bytes, 0, bytes.length);
  if (text !== undefined && printableLine(text) === text) return text;
  return `sha256:${createHash("sha256").update(bytes).digest("hex").slice(0, HASH_DIGITS)}`;
}

/** True if a version is the hash of its payload. Any other version is the payload itself. */
export function isHashedVersion(version: string): boolean {
  return new RegExp(`^sha256:[0-9a-f]{${HASH_DIGITS}}$`).test(version);
}
