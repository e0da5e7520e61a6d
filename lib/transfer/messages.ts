/** Defines the request and reply messages used to fetch one piece of a file from a peer. See protocol.md D.16. */
import { MsgpackReader } from "../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import {
  bytes,
  type Codec,
  flag,
  int,
  list,
  type Of,
  omitEmpty,
  record,
  text,
  uint32,
} from "../wire/record.ts";
import { LIST_BYTES_MAX, PIECES_MAX } from "./file_list.ts";

/** A bit for each piece, and room for two names. */
export const REQUEST_BYTES_MAX = Math.ceil(PIECES_MAX / 8) + 4_096;
/** The longest list, which is longer than a piece, and room for the names of peers. */
export const REPLY_BYTES_MAX = LIST_BYTES_MAX + 8_192;

/** The `index` of a reply without content, and of one with the list. */
export const NO_PIECE_INDEX = -1;
export const LIST_INDEX = -2;

export const PIECE_REQUEST = record({
  /** The member that is meant. Another agent can have taken its address, and must not answer. */
  to: ["To", text],
  from: ["From", text],
  digest: ["Set", text],
  /** A bit for each piece that the requester would take. Without any byte, it asks for the list. */
  wanted: ["Wanted", bytes],
  /** True if the requester reaches no other peer, so that nobody can pass pieces on to it. */
  isIsolated: ["Isolated", omitEmpty(flag)],
  /** The reply pauses after so many bytes, until the requester allows more. 0 for no limit. */
  windowBytes: ["Window", omitEmpty(uint32)],
});
export type PieceRequest = Of<typeof PIECE_REQUEST>;

export const PIECE_REPLY = record({
  index: ["Index", int],
  content: ["Content", bytes],
  /** True if there is no content only because the member already sends as much as it can. */
  isBusy: ["Busy", omitEmpty(flag)],
  /** False from version 1.5.0, which ignores a window, and must get no credits. */
  obeysWindow: ["Windowed", flag],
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

/** The bitmap ends with the byte of the highest index. It has at least one byte. */
export function bitmapOf(indexes: readonly number[]): Uint8Array {
  const bitmap = new Uint8Array((Math.max(0, ...indexes) >> 3) + 1);
  for (const index of indexes) bitmap[index >> 3]! |= 1 << (index & 7);
  return bitmap;
}

/** The indexes of the set bits, the lowest first. */
export function* indexesIn(bitmap: Uint8Array): Generator<number> {
  for (let at = nextNonZero(bitmap, 0); at < bitmap.length; at = nextNonZero(bitmap, at + 1)) {
    for (let bit = 0; bit < 8; bit++) if ((bitmap[at]! & 1 << bit) !== 0) yield 8 * at + bit;
  }
}

function nextNonZero(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at] === 0) at++;
  return at;
}
