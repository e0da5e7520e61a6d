/**
 * AES-GCM encryption of packets and stream frames.
 *
 * ```
 * version 1   01 | nonce (12 bytes) | ciphertext (unpadded) | tag (16 bytes)
 * version 0   00 | nonce (12 bytes) | ciphertext (padded)   | tag (16 bytes)
 * ```
 * Version 0 pads the plaintext to a multiple of 16 bytes by appending 1 to 16 bytes. Every padding byte holds the
 * padding length, but the decoder reads only the last byte.
 *
 * For packets, the additional authenticated data is the label. For streams, it is the five bytes `0a | length` followed
 * by the label. Keys of 16, 24 or 32 bytes select AES-128, AES-192 or AES-256. See protocol.md A.7.
 *
 * Encryption uses node:crypto. @noble/ciphers is two to three times slower until V8 has optimized it, and then no more
 * than 15 % faster on small packets. Its key-dependent table lookups would also create a timing side channel.
 */
import { createCipheriv, createDecipheriv } from "node:crypto";
import { assert } from "../base/assert.ts";
import { WireError } from "../base/errors.ts";

export const CIPHER_NONCE_BYTES = 12;
const TAG_BYTES = 16;
const BLOCK_BYTES = 16;
const HEADER_BYTES = 1 + CIPHER_NONCE_BYTES;

/**
 * The newest version of the encryption format. An encrypted message begins with its version. So a message with a larger
 * first byte is not encrypted.
 */
export const CIPHER_VERSION_MAX = 1;
/** The number of bytes that encryption adds to a message, in version 1 of the format. */
export const CIPHER_OVERHEAD_BYTES: number = HEADER_BYTES + TAG_BYTES;
/** The maximum number of bytes that encryption adds to a message, in version 0 of the format. */
export const CIPHER_V0_OVERHEAD_BYTES: number = HEADER_BYTES + TAG_BYTES + BLOCK_BYTES;

/**
 * AES-192-GCM, which Deno's node:crypto does not support. aes192.ts implements this interface. That file loads a
 * package and is rarely needed. So callers import it dynamically, and pass the implementation as a parameter.
 */
export interface Aes192Gcm {
  /** @returns ciphertext and tag, in a new array. */
  seal(key: Uint8Array, nonce: Uint8Array, plaintext: Uint8Array, aad: Uint8Array): Uint8Array;
  /** @param sealed ciphertext and tag. @returns the plaintext, or null when authentication fails. */
  open(key: Uint8Array, nonce: Uint8Array, sealed: Uint8Array, aad: Uint8Array): Uint8Array | null;
}

/**
 * Encrypts `plaintext` into `target` at `offset`, in version 1 of the format. Only old HashiCorp agents send version 0.
 *
 * @param key 16, 24 or 32 bytes.
 * @param nonce 12 bytes, never used before with this key.
 * @param target must have space for the plaintext and {@linkcode CIPHER_OVERHEAD_BYTES} more. Must not overlap the
 *   plaintext.
 * @param aes192 required for a key of 24 bytes.
 * @returns the number of bytes written.
 */
export function sealInto(
  target: Uint8Array,
  offset: number,
  key: Uint8Array,
  nonce: Uint8Array,
  plaintext: Uint8Array,
  aad: Uint8Array,
  aes192?: Aes192Gcm,
): number {
  target[offset] = 1;
  target.set(nonce, offset + 1);
  const at = offset + HEADER_BYTES;
  if (key.length === 24) {
    assert(aes192 !== undefined, "a 24-byte key needs AES-192");
    target.set(aes192.seal(key, nonce, plaintext, aad), at);
  } else {
    // The keys are raw bytes, because KeyObjects do not work on every supported version of Deno.
    const cipher = createCipheriv(key.length === 16 ? "aes-128-gcm" : "aes-256-gcm", key, nonce);
    if (aad.length > 0) cipher.setAAD(aad);
    target.set(cipher.update(plaintext), at);
    cipher.final();
    target.set(cipher.getAuthTag(), at + plaintext.length);
  }
  return HEADER_BYTES + plaintext.length + TAG_BYTES;
}

/**
 * Checks the format version and the size of an encrypted message. Call this function before {@linkcode openSealed}.
 *
 * @returns the format version.
 * @throws {WireError} for an unknown version and for too few bytes.
 */
export function checkSealed(bytes: Uint8Array, start: number, end: number): 0 | 1 {
  const length = end - start;
  if (length === 0) throw new WireError("Cannot decrypt empty payload", start);
  const version = bytes[start]!;
  // The texts of the next two errors are the same as in HashiCorp's agents, which send them in err replies.
  if (version > CIPHER_VERSION_MAX) throw new WireError(`Unsupported encryption version ${version}`, start);
  const least = version === 1 ? CIPHER_OVERHEAD_BYTES : CIPHER_V0_OVERHEAD_BYTES;
  if (length < least) throw new WireError(`Payload is too small to decrypt: ${length}`, start);
  return version as 0 | 1;
}

/**
 * Decrypts `bytes[start, end)` with one key. Call {@linkcode checkSealed} first.
 *
 * @returns the plaintext in a new array, or null when authentication fails: the key is wrong or the data was changed.
 * @throws {WireError} when the padding of version 0 is longer than the plaintext.
 */
export function openSealed(
  key: Uint8Array,
  bytes: Uint8Array,
  start: number,
  end: number,
  aad: Uint8Array,
  aes192?: Aes192Gcm,
): Uint8Array | null {
  const nonce = bytes.subarray(start + 1, start + HEADER_BYTES);
  const sealed = bytes.subarray(start + HEADER_BYTES, end);
  let plaintext: Uint8Array | null;
  if (key.length === 24) {
    assert(aes192 !== undefined, "a 24-byte key needs AES-192");
    plaintext = aes192.open(key, nonce, sealed, aad);
  } else plaintext = openWithNode(key, nonce, sealed, aad);
  return plaintext !== null && bytes[start] === 0 ? unpad(plaintext, start) : plaintext;
}

function openWithNode(
  key: Uint8Array,
  nonce: Uint8Array,
  sealed: Uint8Array,
  aad: Uint8Array,
): Uint8Array | null {
  const decipher = createDecipheriv(key.length === 16 ? "aes-128-gcm" : "aes-256-gcm", key, nonce);
  const tagAt = sealed.length - TAG_BYTES;
  if (aad.length > 0) decipher.setAAD(aad);
  decipher.setAuthTag(sealed.subarray(tagAt));
  const plaintext = decipher.update(sealed.subarray(0, tagAt));
  try {
    decipher.final();
    // Do not return the Buffer itself. Callers expect that slice() copies, but a Buffer's slice() is only a view.
    return new Uint8Array(plaintext.buffer, plaintext.byteOffset, plaintext.length);
  } catch {
    return null;
  }
}

function unpad(plaintext: Uint8Array, offset: number): Uint8Array {
  const count = plaintext[plaintext.length - 1] ?? 0;
  if (count > plaintext.length) throw new WireError("padding is longer than the data", offset);
  return plaintext.subarray(0, plaintext.length - count);
}
