/**
 * Hashes and encrypts large buffers in other threads. `node:crypto` would block the main thread: in Deno 2.9, for 10 ms
 * with each MiB.
 */
import type { FileCrypto } from "./files/file_ports.ts";

/**
 * V8 lets 64 MiB of unused buffers gather before it collects them. A collection of the young generation takes less than a
 * millisecond, so one is requested each time this number of bytes was processed.
 */
const COLLECT_BYTES = 2 * 1024 * 1024;

type Bytes = Uint8Array<ArrayBuffer>;

export class WebCrypto implements FileCrypto {
  readonly #keys = new WeakMap<Uint8Array, Promise<CryptoKey>>();
  #uncollectedBytes = 0;

  async sha256(bytes: Uint8Array): Promise<Uint8Array> {
    this.#count(bytes);
    return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes as Bytes));
  }

  async seal(
    key: Uint8Array,
    nonce: Uint8Array,
    plaintext: Uint8Array,
    aad: Uint8Array,
  ): Promise<Uint8Array> {
    this.#count(plaintext);
    const imported = await this.#import(key);
    return new Uint8Array(await crypto.subtle.encrypt(gcm(nonce, aad), imported, plaintext as Bytes));
  }

  async open(
    key: Uint8Array,
    nonce: Uint8Array,
    sealed: Uint8Array,
    aad: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    this.#count(sealed);
    const imported = await this.#import(key);
    const plaintext = await crypto.subtle.decrypt(gcm(nonce, aad), imported, sealed as Bytes).catch(() =>
      undefined
    );
    return plaintext && new Uint8Array(plaintext);
  }

  #import(key: Uint8Array): Promise<CryptoKey> {
    const imported = this.#keys.get(key) ??
      crypto.subtle.importKey("raw", key as Bytes, "AES-GCM", false, ["encrypt", "decrypt"]);
    this.#keys.set(key, imported);
    return imported;
  }

  #count({ length }: Uint8Array): void {
    this.#uncollectedBytes += length;
    if (this.#uncollectedBytes < COLLECT_BYTES) return;
    this.#uncollectedBytes = 0;
    // V8 has this function only with the flag `--expose-gc`.
    (globalThis as { gc?: (options: { type: "minor" }) => void }).gc?.({ type: "minor" });
  }
}

function gcm(nonce: Uint8Array, aad: Uint8Array): AesGcmParams {
  return { name: "AES-GCM", iv: nonce as Bytes, additionalData: aad as Bytes };
}
