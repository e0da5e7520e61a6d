/**
 * Derives the version string from a payload. CLI commands avoid importing this file, because loading `node:crypto`
 * would double their startup time.
 */
import { createHash } from "node:crypto";
import { printableLine } from "../../base/printable.ts";
import { decodeText } from "../../wire/text.ts";
import { deploymentText, HASH_DIGITS, userOf } from "./labels.ts";

const SHOWN_BYTES_MAX = 64;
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

export interface AuditedRequest {
  readonly name: string;
  readonly payload?: Uint8Array | null;
  readonly user: string;
}

/** Describes a request, as in `'deploy v2' for alice`. The request has not been validated yet. */
export function auditText({ name, payload = null, user }: AuditedRequest): string {
  return deploymentText(name.slice(0, 256), versionOf(payload)) + (user && ` for ${userOf(user)}`);
}
