/**
 * AES-192-GCM from @noble/ciphers. The package is slow to load, so import this file dynamically, and only if the
 * cluster is encrypted. Even an agent with no 24-byte key needs it, because any member can install one later.
 */
import { gcm } from "npm:@noble/ciphers@2.4.0/aes.js";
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
