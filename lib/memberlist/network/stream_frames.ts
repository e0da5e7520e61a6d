/**
 * Framing for TCP streams. A stream carries one request and at most one reply, each wrapped in up to three layers:
 *
 * ```
 * [f4 label]                        only in the request
 * [0a | length u32 | encrypted]     only with encryption, which also authenticates this header and the label
 *   [09 {Algo, Buf}]                only with compression
 *     message                       starts with a type byte (ping, ack, push/pull, user or err)
 * ```
 * See protocol.md B and A.9. Message boundaries are detected in stream_frame_reader.ts.
 */
import type { Address } from "../../base/address.ts";
import { NO_BYTES, readU32, writeU32 } from "../../base/bytes.ts";
import { SizeLimitError, WireError } from "../../base/errors.ts";
import type { MemberObserver } from "../../base/member_observer.ts";
import type { Random } from "../../base/ports.ts";
import { Slab } from "../../base/slab.ts";
import type { Label } from "../../wire/label.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { CIPHER_OVERHEAD_BYTES } from "../../wire/packet_cipher.ts";
import {
  compressMessage,
  decompressMessage,
  encodeErr,
  STREAM_COMPRESSED_BYTES_MAX,
  STREAM_DECOMPRESSED_BYTES_MAX,
} from "../messages/envelope_messages.ts";
import type { Keyring } from "./keyring.ts";
import { MessageType } from "../messages/message_type.ts";
import {
  ENCRYPTED_BYTES_MAX,
  ENCRYPTED_HEADER_BYTES,
  PLAIN_TYPES,
  StreamFrameReader,
} from "./stream_frame_reader.ts";

/** The direction of a message on a stream. The member that connects sends the request. Only requests carry a label. */
export type StreamDirection = "request" | "reply";

/**
 * Thrown when an incoming message is empty, is too long, or cannot be decrypted or decompressed. If a request fails
 * with this error, the sender gets an `err` reply. For other error types, the stream is closed without a reply.
 */
export class StreamUnwrapError extends WireError {}

/** Thrown when the sender uses a different key, or when only one side uses encryption. */
export class WrongKeyError extends StreamUnwrapError {}

/** Thrown when a request's label does not match this cluster's label. */
export class WrongLabelError extends WireError {}

/** Settings shared by all of a node's streams. */
export interface StreamFramesConfig {
  readonly label: Label;
  /** Whether to compress outgoing messages. Compressed incoming messages are always accepted. */
  readonly compression: boolean;
  /** The encryption keys, or undefined if encryption is off. */
  readonly keyring: Keyring | undefined;
  /** The source of encryption nonces. */
  readonly random: Random;
  readonly observer?: MemberObserver | undefined;
}

/** An allocator for short messages, such as pings and acks. */
const slab = new Slab(4096);

/** Encodes and decodes stream messages. */
export class StreamFrames {
  readonly #config: StreamFramesConfig;

  constructor(config: StreamFramesConfig) {
    this.#config = config;
  }

  /** The key that {@linkcode encode} uses, or undefined if outgoing messages are not encrypted. */
  get sealingKey(): Uint8Array | undefined {
    return this.#sealingKeyring?.primary;
  }

  get #sealingKeyring(): Keyring | undefined {
    const { keyring } = this.#config;
    return keyring?.verifyOutgoing ? keyring : undefined;
  }

  /** Creates a reader for a single request or reply. */
  newFrameReader(direction: StreamDirection): StreamFrameReader {
    const { keyring } = this.#config;
    const isEncrypted = keyring?.verifyIncoming === false ? undefined : keyring !== undefined;
    return new StreamFrameReader(direction === "request", isEncrypted);
  }

  /**
   * Encodes a message for the transport.
   *
   * @param message starts with the type byte. The bytes are copied.
   * @param mayCompress false to send the message uncompressed, even if compression is on.
   * @throws {SizeLimitError} when the encrypted message is larger than peers accept.
   */
  encode(message: Uint8Array, direction: StreamDirection, mayCompress = true): Uint8Array {
    const { label, random, compression } = this.#config;
    const keyring = this.#sealingKeyring;
    const header = direction === "request" ? label.header : NO_BYTES;
    const writer = new MsgpackWriter(header.length + message.length + 32).raw(header);
    if (compression && mayCompress) compressMessage(writer, message, false);
    else writer.raw(message);
    if (keyring === undefined) return slab.copy(writer.view());
    const inner = writer.view().subarray(header.length);
    const length = inner.length + CIPHER_OVERHEAD_BYTES;
    if (length > ENCRYPTED_BYTES_MAX) {
      throw new SizeLimitError(
        `an encrypted message of ${length} bytes is larger than ${ENCRYPTED_BYTES_MAX}`,
      );
    }
    const frame = new Uint8Array(header.length + ENCRYPTED_HEADER_BYTES + length);
    frame.set(header);
    frame[header.length] = MessageType.encrypt;
    writeU32(frame, header.length + 1, length);
    const aad = this.#aad(frame, header.length);
    keyring.sealInto(frame, header.length + ENCRYPTED_HEADER_BYTES, inner, aad, random);
    return frame;
  }

  encodeErr(text: string): Uint8Array {
    const writer = new MsgpackWriter(text.length + 32);
    encodeErr(writer, text);
    return this.encode(writer.view(), "reply");
  }

  /**
   * Decodes a message.
   *
   * @param bytes a whole request or reply.
   * @param from the sender's address, reported to {@linkcode StreamFramesConfig.observer} if the label or key is wrong.
   * @returns the message, starting with its type byte. It may be a view into `bytes`.
   * @throws {StreamUnwrapError} when decryption or decompression fails, when encryption is missing or unexpected, or
   *   when the decoded message is empty or too long.
   * @throws {WireError} when the label is wrong, or when `bytes` is empty or contains only a label.
   */
  decode(bytes: Uint8Array, direction: StreamDirection, from?: Address): Uint8Array {
    const start = direction === "request" ? this.#stripLabel(bytes, from) : 0;
    if (start === bytes.length) throw new WireError("empty stream message", start);
    try {
      let message = this.#decrypt(bytes, start, from);
      if (message[0] === MessageType.compress) {
        if (message.length > STREAM_COMPRESSED_BYTES_MAX) {
          throw new WireError(`more than ${STREAM_COMPRESSED_BYTES_MAX} bytes of compressed data`, start);
        }
        message = decompressMessage(message, 1, message.length, STREAM_DECOMPRESSED_BYTES_MAX);
      }
      if (message.length === 0) throw new WireError("The message is empty", start);
      if (message.length > SHORT_MESSAGE_BYTES_MAX && message[0] !== MessageType.pushPull) {
        throw new WireError(
          `${message.length} bytes are too many for a message of type ${message[0]}`,
          start,
        );
      }
      return message;
    } catch (error) {
      if (!(error instanceof WireError) || error instanceof StreamUnwrapError) throw error;
      throw new StreamUnwrapError(error.message, error.offset);
    }
  }

  /** Checks and skips the label. @returns the offset of the first byte after the label. */
  #stripLabel(bytes: Uint8Array, from: Address | undefined): number {
    try {
      return this.#config.label.strip(bytes, 0, bytes.length);
    } catch (error) {
      if (from !== undefined && isOfAgent(bytes[0]!)) this.#config.observer?.onRefusal("label", from.ip, "");
      throw error instanceof WireError ? new WrongLabelError(error.message, error.offset) : error;
    }
  }

  /** Decrypts a message. If `from` is given, failures are reported to the observer. */
  #decrypt(bytes: Uint8Array, start: number, from: Address | undefined): Uint8Array {
    const { keyring, observer } = this.#config;
    const isEncrypted = bytes[start] === MessageType.encrypt;
    if (!isEncrypted && !keyring?.verifyIncoming) return bytes.subarray(start);
    try {
      if (isEncrypted) return this.#open(bytes, start);
      throw new WireError("Encryption is configured but remote state is not encrypted", start);
    } catch (error) {
      if (!isOfAgent(bytes[start]!)) throw error;
      if (from !== undefined) observer?.onUndecryptable(from, !isEncrypted);
      throw error instanceof WireError ? new WrongKeyError(error.message, error.offset) : error;
    }
  }

  #open(bytes: Uint8Array, start: number): Uint8Array {
    const { keyring } = this.#config;
    if (keyring === undefined) {
      throw new WireError("Remote state is encrypted and encryption is not configured", start);
    }
    const body = start + ENCRYPTED_HEADER_BYTES;
    if (bytes.length < body) throw new WireError("encrypted frame is truncated", start);
    const length = readU32(bytes, start + 1);
    if (length > ENCRYPTED_BYTES_MAX) {
      throw new WireError(`Remote node state is larger than limit (${length})`, start);
    }
    if (length > bytes.length - body) throw new WireError("encrypted frame is truncated", start);
    return keyring.open(bytes, body, body + length, this.#aad(bytes, start));
  }

  /**
   * Builds the additional authenticated data (AAD), which is the encryption header followed by the label. The AAD
   * always includes the label, even though replies are sent without one.
   * @param at the offset of the header in `frame`.
   */
  #aad(frame: Uint8Array, at: number): Uint8Array {
    const label = this.#config.label.bytes;
    const header = frame.subarray(at, at + ENCRYPTED_HEADER_BYTES);
    if (label.length === 0) return header;
    const aad = new Uint8Array(ENCRYPTED_HEADER_BYTES + label.length);
    aad.set(header);
    aad.set(label, ENCRYPTED_HEADER_BYTES);
    return aad;
  }
}

/**
 * True if the stream appears to come from an agent. Used to avoid reporting a wrong key or label for unrelated traffic,
 * such as a load balancer's health check.
 */
function isOfAgent(firstByte: number): boolean {
  return firstByte === MessageType.label || firstByte === MessageType.encrypt ||
    PLAIN_TYPES.includes(firstByte);
}

/** The size limit in bytes for all messages except push/pulls. */
const SHORT_MESSAGE_BYTES_MAX = 64 * 1024;
