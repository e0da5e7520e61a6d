/**
 * Holds the cluster's encryption keys. Messages are encrypted with the primary key, and all keys are tried for
 * decryption.
 */
import { bytesEqual } from "../../base/bytes.ts";
import { KeyringError, WireError } from "../../base/errors.ts";
import type { Random } from "../../base/ports.ts";
import {
  type Aes192Gcm,
  checkSealed,
  CIPHER_NONCE_BYTES,
  openSealed,
  sealInto,
} from "../../wire/packet_cipher.ts";

/** The error message for an invalid key size. The valid sizes correspond to AES-128, AES-192 and AES-256. */
export const KEY_SIZE_TEXT = "key size must be 16, 24 or 32 bytes";

/** The error message for attempts to list or change keys while {@linkcode Keyring.isStrict} is false. */
export const NOT_STRICT_TEXT =
  "Keys can be changed and listed only if encrypt_verify_incoming and encrypt_verify_outgoing are true";

export const NOT_INSTALLED_TEXT = "Requested key is not in the keyring";

export function isKeyLength(bytes: number): boolean {
  return bytes === 16 || bytes === 24 || bytes === 32;
}

/** The installed keys, starting with the primary key. A keyring is never empty and contains no duplicates. */
export class Keyring {
  /** If false, unencrypted messages are also accepted. Used while migrating a running cluster to encryption. */
  verifyIncoming = true;
  /** If false, messages are sent unencrypted. Used while migrating a running cluster to encryption. */
  verifyOutgoing = true;
  #keys: readonly Uint8Array[] = [];
  #aes192: Aes192Gcm | undefined;
  readonly #nonce = new Uint8Array(CIPHER_NONCE_BYTES);

  /**
   * @param keys the keys to copy into the keyring, starting with the primary key. Duplicates are ignored.
   * @param aes192 the AES-192 cipher. Required only if `keys` contains a 24-byte key. To add the cipher later, call
   *   {@linkcode supportAes192}.
   * @throws {KeyringError} when `keys` is empty or contains a key that {@linkcode install} rejects.
   */
  constructor(keys: readonly Uint8Array[], aes192?: Aes192Gcm) {
    this.#aes192 = aes192;
    for (const key of keys) this.install(key);
    if (this.#keys.length === 0) throw new KeyringError("a keyring needs a key");
  }

  /** Enables support for 24-byte keys. */
  supportAes192(aes192: Aes192Gcm): void {
    this.#aes192 = aes192;
  }

  /**
   * True if encryption is required in both directions. Keys can be listed or changed only in this mode, because anyone
   * could read or forge an unencrypted key request.
   */
  get isStrict(): boolean {
    return this.verifyIncoming && this.verifyOutgoing;
  }

  /** All keys, starting with the primary key. Do not modify them. */
  list(): readonly Uint8Array[] {
    return this.#keys;
  }

  /** The key used for encryption. Do not modify it. */
  get primary(): Uint8Array {
    return this.#keys[0]!;
  }

  /**
   * Appends a copy of `key` to the keyring. Does nothing if the key is already installed.
   *
   * @throws {KeyringError} when the key size is invalid, or when the key is 24 bytes long and {@linkcode supportAes192}
   *   has not been called.
   */
  install(key: Uint8Array): void {
    if (!isKeyLength(key.length)) throw new KeyringError(KEY_SIZE_TEXT);
    if (key.length === 24 && this.#aes192 === undefined) {
      throw new KeyringError("keys of 24 bytes (AES-192) are not available");
    }
    if (!this.has(key)) this.#keys = [...this.#keys, key.slice()];
  }

  /** Makes an installed key the primary key. @throws {KeyringError} when the key is not installed. */
  use(key: Uint8Array): void {
    if (!this.has(key)) throw new KeyringError(NOT_INSTALLED_TEXT);
    this.#keys = [key.slice(), ...this.#keys.filter((known) => !bytesEqual(known, key))];
  }

  /** Removes a key. Has no effect if the key is not installed. @throws {KeyringError} when it is the primary key. */
  remove(key: Uint8Array): void {
    if (bytesEqual(this.primary, key)) throw new KeyringError("Removing the primary key is not allowed");
    this.#keys = this.#keys.filter((known) => !bytesEqual(known, key));
  }

  has(key: Uint8Array): boolean {
    return this.#keys.some((known) => bytesEqual(known, key));
  }

  /**
   * Encrypts `plaintext` with the primary key and writes the result to `target` at `offset`. Uses version 1 of the
   * encryption format (packet_cipher.ts).
   *
   * @param target must have room for the plaintext plus CIPHER_OVERHEAD_BYTES, and must not overlap the plaintext.
   * @returns the number of bytes written.
   */
  sealInto(
    target: Uint8Array,
    offset: number,
    plaintext: Uint8Array,
    aad: Uint8Array,
    random: Random,
  ): number {
    random.fill(this.#nonce);
    return sealInto(target, offset, this.primary, this.#nonce, plaintext, aad, this.#aes192);
  }

  /**
   * Decrypts `bytes[start, end)`, trying each key in turn.
   *
   * @returns the plaintext, in a new array.
   * @throws {WireError} when the message is malformed or no key can decrypt it.
   */
  open(bytes: Uint8Array, start: number, end: number, aad: Uint8Array): Uint8Array {
    checkSealed(bytes, start, end);
    for (const key of this.#keys) {
      const plaintext = openSealed(key, bytes, start, end, aad, this.#aes192);
      if (plaintext !== null) return plaintext;
    }
    throw new WireError("No installed keys could decrypt the message", start);
  }
}
