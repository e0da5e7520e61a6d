/** Compares a client's token with the configured token in constant time. */
import { createHash, timingSafeEqual } from "node:crypto";

/**
 * True if a client sent the configured token. The duration does not depend on the number of correct characters.
 * Hashes are compared, because `timingSafeEqual` requires inputs of equal length.
 */
export function isSameToken(sent: string, configured: string): boolean {
  return timingSafeEqual(sha256(sent), sha256(configured));
}

function sha256(text: string): Uint8Array {
  return createHash("sha256").update(text).digest();
}
