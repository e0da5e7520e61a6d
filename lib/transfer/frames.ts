/**
 * Wraps the requests and replies of a file transfer in frames, and encrypts them with the cluster key. See
 * protocol.md D.16.
 *
 * ```
 * encrypted     f5 | length u32 | 01 | nonce (12 bytes) | ciphertext | tag (16 bytes)
 * unencrypted   f5 | length u32 | 00 | message
 * ```
 * The authentication tag also covers the first six bytes of the frame and the cluster label.
 */
import { concatBytes, readU32, writeU32 } from "../base/bytes.ts";
import { WireError } from "../base/errors.ts";
import type { FrameReader, Random } from "../base/ports.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { FileCrypto } from "../platform/platform.ts";
import { CIPHER_NONCE_BYTES, CIPHER_OVERHEAD_BYTES } from "../wire/packet_cipher.ts";
import { encodeText } from "../wire/text.ts";
import { freeBuffer } from "./free_buffer.ts";
import { FRAME_TYPE } from "./shared_port.ts";

const PREFIX_BYTES = 5;
const HEADER_BYTES = PREFIX_BYTES + 1;
const PLAIN = 0;
const SEALED = 1;

/** The parts of a frame, as views into its buffer. */
export interface Frame {
  readonly header: Uint8Array;
  /** Undefined without encryption. */
  readonly nonce: Uint8Array | undefined;
  readonly body: Uint8Array;
}

/** Finds the end of a frame with a message of at most `messageBytesMax` bytes. */
export class FileFrameReader implements FrameReader {
  announcedBytes = 0;
  readonly trustedBytes: number;
  readonly #bytesMax: number;

  constructor(messageBytesMax: number) {
    this.#bytesMax = PREFIX_BYTES + CIPHER_OVERHEAD_BYTES + messageBytesMax;
    this.trustedBytes = this.#bytesMax;
  }

  scan(bytes: Uint8Array, length: number): number {
    if (length > 0 && bytes[0] !== FRAME_TYPE) return length;
    if (length < PREFIX_BYTES) return 0;
    const end = PREFIX_BYTES + readU32(bytes, 1);
    if (end > this.#bytesMax) return PREFIX_BYTES;
    this.announcedBytes = end;
    return end <= length ? end : 0;
  }
}

/** @throws {WireError} */
export function splitFrame(frame: Uint8Array): Frame {
  if (frame[0] !== FRAME_TYPE) throw new WireError("not a file transfer frame");
  if (frame.length < HEADER_BYTES || readU32(frame, 1) !== frame.length - PREFIX_BYTES) {
    throw new WireError("the frame has the wrong length");
  }
  const header = frame.subarray(0, HEADER_BYTES);
  const form = frame[PREFIX_BYTES];
  if (form === PLAIN) return { header, nonce: undefined, body: frame.subarray(HEADER_BYTES) };
  if (form !== SEALED || frame.length < PREFIX_BYTES + CIPHER_OVERHEAD_BYTES) {
    throw new WireError("the frame has an unknown format");
  }
  const bodyAt = HEADER_BYTES + CIPHER_NONCE_BYTES;
  return { header, nonce: frame.subarray(HEADER_BYTES, bodyAt), body: frame.subarray(bodyAt) };
}

export class FrameCodec {
  readonly #crypto: FileCrypto;
  readonly #random: Random;
  readonly #keyring: Keyring | undefined;
  readonly #label: Uint8Array;

  constructor(crypto: FileCrypto, random: Random, keyring: Keyring | undefined, label: string) {
    this.#crypto = crypto;
    this.#random = random;
    this.#keyring = keyring;
    this.#label = encodeText(label);
  }

  /** Frees the buffer of `message`. */
  async encode(message: Uint8Array): Promise<Uint8Array> {
    const keyring = this.#keyring;
    if (!keyring?.verifyOutgoing) return join([headerOf(PLAIN, 1 + message.length), message]);
    const header = headerOf(SEALED, CIPHER_OVERHEAD_BYTES + message.length);
    const nonce = new Uint8Array(CIPHER_NONCE_BYTES);
    this.#random.fill(nonce);
    const sealed = await this.#crypto.seal(
      keyring.primary,
      nonce,
      message,
      concatBytes([header, this.#label]),
    );
    freeBuffer(message);
    return join([header, nonce, ...sealed]);
  }

  /** Frees the buffer of `frame`, unless the result is a view into it. @throws {WireError} */
  async decode(frame: Uint8Array): Promise<Uint8Array> {
    const keyring = this.#keyring;
    const { header, nonce, body } = splitFrame(frame);
    if (nonce === undefined) {
      if (keyring?.verifyIncoming) throw new WireError("the frame is not encrypted");
      return body;
    }
    for (const key of keyring?.list() ?? []) {
      const message = await this.#crypto.open(key, nonce, body, concatBytes([header, this.#label]));
      if (message === undefined) continue;
      freeBuffer(frame);
      return message;
    }
    throw new WireError("no installed key can decrypt the frame");
  }
}

function headerOf(form: number, length: number): Uint8Array {
  const header = Uint8Array.of(FRAME_TYPE, 0, 0, 0, 0, form);
  writeU32(header, 1, length);
  return header;
}

/** Concatenates the parts and frees their buffers. */
function join(parts: readonly Uint8Array[]): Uint8Array {
  const frame = concatBytes(parts);
  parts.forEach(freeBuffer);
  return frame;
}
