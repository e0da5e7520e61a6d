/**
 * AES-192-GCM from @noble/ciphers. The package is slow to load, so import this file dynamically, and only if the
 * cluster is encrypted. AES-192 is only used with 24-byte keys, but any member can install such a key later, so every
 * agent that uses encryption must load this file.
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
