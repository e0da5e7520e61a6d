/** Creates the gossip keyring and loads the AES-192 library when needed. */
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { isKeyLength, KEY_SIZE_TEXT, Keyring } from "../memberlist/network/keyring.ts";
import type { Aes192Gcm } from "../wire/packet_cipher.ts";

/**
 * Creates the keyring for an encrypted cluster.
 * @returns undefined if there are no keys.
 * @throws {Error} `Failed to create memberlist: key size must be 16, 24 or 32 bytes`.
 */
export async function createKeyring(keys: readonly Uint8Array[]): Promise<Keyring | undefined> {
  if (keys.length === 0) return undefined;
  if (!keys.every((key) => isKeyLength(key.length))) {
    throw new Error(`Failed to create memberlist: ${KEY_SIZE_TEXT}`);
  }
  // Only 24-byte keys need the AES-192 library. With other key sizes, loading can wait until after startup (see
  // supportAes192Soon).
  const needsAes192 = keys.some((key) => key.length === 24);
  return new Keyring(keys, needsAes192 ? await loadAes192() : undefined);
}

/**
 * Loads the library for AES-192-GCM, which Deno's node:crypto does not support. The library is large, so agents without
 * an encryption key never load it.
 */
async function loadAes192(): Promise<Aes192Gcm> {
  return (await import("../wire/aes192.ts")).aes192Gcm;
}

/**
 * Loads the AES-192 library in the background. It may be needed at any time, because any member can install a 24-byte
 * key.
 */
export function supportAes192Soon(keyring: Keyring, logger: Logger): void {
  loadAes192().then(
    (aes192) => keyring.supportAes192(aes192),
    (error) => logger.log(LogLevel.warn, `agent: Cannot install 24-byte keys: ${errorText(error)}`),
  );
}
