/** The short texts by which logs and screens name a payload and its requester. */
import { createHash } from "node:crypto";
import { printableLine } from "../../base/printable.ts";
import { decodeText } from "../../wire/text.ts";
import { requesterText } from "./run_text.ts";
import { identityOf, labelOf, type Versioned } from "./version_identity.ts";

export { requesterText };

const SHOWN_BYTES_MAX = 64;
const HASH_DIGITS = 16;
const USER_LENGTH_MAX = 64;
const LINE_END = 0x0a;

/**
 * The version that a payload stands for: the payload itself if it is short and printable, and otherwise a hash. A final
 * line end does not count, because handlers get one in any case.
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

/** Bounds the name that a client claims for its user. */
export function userOf(claim: string): string {
  return claim.slice(0, USER_LENGTH_MAX);
}

/** Such as `'deploy v2'`. */
export function deploymentText(name: string, version: string): string {
  return version === "" ? `'${name}'` : `'${name} ${version}'`;
}

export interface AuditedRequest {
  readonly name: string;
  readonly payload?: Uint8Array | null;
  readonly user: string;
}

/** Such as `'deploy v2' for alice`. The request is not checked yet. */
export function auditText({ name, payload = null, user }: AuditedRequest): string {
  return deploymentText(name.slice(0, 256), versionOf(payload)) + (user && ` for ${userOf(user)}`);
}

/**
 * Such as `the roll-out of 'deploy v2' by alice on lb`.
 * @param own the version of the roll-out whose user reads this.
 */
export function rolloutText(
  rollout: Record<"name" | "version" | "by" | "from", string> & Versioned,
  own: Versioned,
): string {
  const label = labelOf(identityOf(rollout), [identityOf(own)]);
  return `the roll-out of ${deploymentText(rollout.name, label)} ${requesterText(rollout)}`;
}
