/** The request for a piece, and its reply. See protocol.md D.16. */
import { MsgpackReader } from "../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import { bytes, type Codec, int, list, type Of, record, text } from "../wire/record.ts";
import { LIST_BYTES_MAX, PIECES_MAX } from "./file_list.ts";

/** A bit for each piece, and room for two names. */
export const REQUEST_BYTES_MAX = Math.ceil(PIECES_MAX / 8) + 4_096;
/** The longest list, which is longer than a piece, and room for the names of peers. */
export const REPLY_BYTES_MAX = LIST_BYTES_MAX + 8_192;

/** The `index` of a reply without content, and of one with the list. */
export const NOTHING = -1;
export const THE_LIST = -2;

export const PIECE_REQUEST = record({
  /** Another agent can have taken the address of the member that is meant. */
  to: ["To", text],
  from: ["From", text],
  digest: ["Set", text],
  /** A bit for each piece that the sender would take. Empty asks for the list. */
  wanted: ["Wanted", bytes],
});
export type PieceRequest = Of<typeof PIECE_REQUEST>;

export const PIECE_REPLY = record({
  index: ["Index", int],
  content: ["Content", bytes],
  /** Other members that have the set, or fetch it. */
  peers: ["Peers", list(text)],
});
export type PieceReply = Of<typeof PIECE_REPLY>;

/** @param contentBytes about the size of the result. */
export function encodeMessage<T>(codec: Codec<T>, message: T, contentBytes = 0): Uint8Array {
  const writer = new MsgpackWriter(contentBytes + 1_024);
  codec.write(writer, message);
  return writer.view();
}

/** Bytes in the result are views of `encoded`. @throws {WireError} */
export function decodeMessage<T>(codec: Codec<T>, encoded: Uint8Array): T {
  return codec.read(new MsgpackReader().reset(encoded, 0, encoded.length));
}

export function bitsOf(indexes: readonly number[], count: number): Uint8Array {
  const bits = new Uint8Array(Math.ceil(count / 8));
  for (const index of indexes) bits[index >> 3]! |= 1 << (index & 7);
  return bits;
}

export function hasBit(bits: Uint8Array, index: number): boolean {
  return ((bits[index >> 3] ?? 0) & 1 << (index & 7)) !== 0;
}
