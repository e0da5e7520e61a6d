/** Builds codecs for gossip messages. A message is a type byte followed by a MessagePack body (see record.ts). */
import { MsgpackReader } from "./msgpack_reader.ts";
import type { MsgpackWriter } from "./msgpack_writer.ts";
import type { Codec } from "./record.ts";

// Only one message is decoded at a time, so one reader is enough.
const reader = new MsgpackReader();

/** The encoder and the decoder of one message type. */
export interface MessageCodec<T> {
  /** Appends the type byte and the body. */
  readonly encode: (writer: MsgpackWriter, value: Readonly<T>) => void;
  /**
   * Decodes `bytes[start, end)`, a message without its type byte. Byte fields of the result are views into `bytes`. Bytes
   * after the body are ignored.
   * @throws {WireError} when the message is malformed.
   */
  readonly decode: (bytes: Uint8Array, start: number, end: number) => T;
}

/** @param type the type byte. */
export function message<T>(type: number, body: Codec<T>): MessageCodec<T> {
  return {
    encode: (writer, value) => body.write(writer.byte(type), value),
    decode: (bytes, start, end) => body.read(reader.reset(bytes, start, end)),
  };
}
