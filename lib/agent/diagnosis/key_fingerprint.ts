/** Creates a short name for an encryption key. The name does not reveal the key. */
import { createHash } from "node:crypto";

/** Returns the first 8 hexadecimal digits of a hash of the key. All agents with the same key return the same digits. */
export function keyFingerprint(key: Uint8Array): string {
  return createHash("sha256").update("serf key fingerprint").update(key).digest("hex").slice(0, 8);
}
