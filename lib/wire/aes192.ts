/**
 * Provides AES-192-GCM, the cipher for 24-byte keys, using @noble/ciphers. That package is slow to load, so import this
 * file dynamically, and only when encryption is enabled.
 *
 * Load the file even if the keyring has no 24-byte key yet, because any member can install one later.
 */
import { gcm } from "npm:@noble/ciphers@2.5.0/aes.js";
import type { Aes192Gcm } from "./packet_cipher.ts";

export const aes192Gcm: Aes192Gcm = {
  seal(key, nonce, plaintext, aad) {
    return gcm(key, nonce, aad).encrypt(plaintext);
  },

  open(key, nonce, sealed, aad) {
    try {
      return gcm(key, nonce, aad).decrypt(sealed);
    } catch {
      return null;
    }
  },
};
