/** Finds the end of a message on a stream without decoding it. See protocol.md B. */
import { NO_BYTES, readU32 } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import type { FrameReader } from "../../base/ports.ts";
import type { Steps } from "../../base/sliced_work.ts";
import { labelHeaderBytes } from "../../wire/label.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { containedValues, measureValue } from "../../wire/msgpack_scan.ts";
import { MessageType } from "../messages/message_type.ts";
import { decodePushPullHeader, decodeUserHeader } from "../messages/push_pull_messages.ts";

/** The header size of an encrypted message: the type byte 0x0a plus a 32-bit length. */
export const ENCRYPTED_HEADER_BYTES = 5;
/** The maximum size of an encrypted payload in bytes: 20 MiB. */
export const ENCRYPTED_BYTES_MAX: number = 20 * 1024 * 1024;
/** The maximum size of an unencrypted message in bytes: 40 MiB. */
export const STREAM_MESSAGE_BYTES_MAX: number = 40 * 1024 * 1024;

/** The valid type bytes for unencrypted stream messages. Encrypted messages have their own type byte. */
export const PLAIN_TYPES: readonly number[] = [
  MessageType.pushPull,
  MessageType.user,
  MessageType.ping,
  MessageType.ack,
  MessageType.compress,
  MessageType.err,
];

/** Detects when a complete message has arrived on a TCP stream. The message may arrive in multiple chunks. */
export class StreamFrameReader implements FrameReader {
  /** The received bytes. Only the first `#length` bytes of the array are valid. */
  #bytes = NO_BYTES;
  #length = 0;
  /** The offset of the next byte to read. */
  #position = 0;
  /** The offset at which the message ends, or 0 if it is not known yet. */
  #end = 0;
  #isBroken = false;
  /** The generator that scans for the end of the message. It yields whenever it needs more bytes. */
  readonly #steps: Steps;

  /**
   * @param fromDialer true for a request, which can begin with a label. False for a reply.
   * @param isEncrypted true if the message must be encrypted, false if it must be unencrypted, undefined if both are
   *   allowed.
   */
  constructor(fromDialer: boolean, isEncrypted: boolean | undefined) {
    this.#steps = this.#findEnd(fromDialer, isEncrypted);
  }

  get announcedBytes(): number {
    return this.#end;
  }

  scan(bytes: Uint8Array, length: number): number {
    this.#bytes = bytes;
    this.#length = length;
    try {
      this.#steps.next();
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#isBroken = true;
    }
    this.#bytes = NO_BYTES;
    if (this.#isBroken) return length;
    return this.#end <= length ? this.#end : 0;
  }

  /** @throws {WireError} when the message is malformed or too long. */
  *#findEnd(fromDialer: boolean, isEncrypted: boolean | undefined): Steps {
    yield* this.#waitFor(1);
    if (fromDialer && this.#bytes[0] === MessageType.label) {
      while (labelHeaderBytes(this.#bytes, 0, this.#length) < 0) yield;
      this.#position = labelHeaderBytes(this.#bytes, 0, this.#length);
      yield* this.#waitFor(1);
    }
    const type = this.#bytes[this.#position++]!;
    if (isEncrypted !== undefined && isEncrypted !== (type === MessageType.encrypt)) {
      throw new WireError("wrong encryption");
    }
    if (type === MessageType.encrypt) {
      yield* this.#waitFor(4);
      const size = readU32(this.#bytes, this.#position);
      if (size > ENCRYPTED_BYTES_MAX) throw new WireError("encrypted message too long");
      this.#end = this.#position + 4 + size;
      return;
    }
    if (!PLAIN_TYPES.includes(type)) throw new WireError("unknown message type");
    const start = this.#position;
    yield* this.#passValues(1);
    const reader = new MsgpackReader().reset(this.#bytes, start, this.#position);
    let rawBytes = 0;
    if (type === MessageType.user) rawBytes = decodeUserHeader(reader);
    if (type === MessageType.pushPull) {
      const header = decodePushPullHeader(reader);
      rawBytes = header.userStateLen;
      yield* this.#passValues(header.nodes);
    }
    const end = this.#position + rawBytes;
    if (end > STREAM_MESSAGE_BYTES_MAX) throw new WireError("message too long");
    this.#end = end;
  }

  /** Waits until the buffer contains at least `count` unread bytes. */
  *#waitFor(count: number): Steps {
    while (this.#length - this.#position < count) yield;
  }

  /** Skips `count` MessagePack values. An array or a map counts as one value. */
  *#passValues(count: number): Steps {
    let pending = count;
    while (pending > 0) {
      const size = measureValue(this.#bytes, this.#position, this.#length);
      if (this.#position + size + pending - 1 > STREAM_MESSAGE_BYTES_MAX) {
        throw new WireError("message too long");
      }
      if (size === 0 || this.#position + size > this.#length) yield;
      else {
        this.#position += size;
        pending += containedValues - 1;
      }
    }
  }
}
