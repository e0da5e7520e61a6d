/** Computes a short fingerprint that identifies an encryption key without revealing it. */
import { createHash } from "node:crypto";

/** Returns the first 8 hex digits of the key's hash. A given key has the same fingerprint on every agent. */
export function keyFingerprint(key: Uint8Array): string {
  return createHash("sha256").update("serf key fingerprint").update(key).digest("hex").slice(0, 8);
}
