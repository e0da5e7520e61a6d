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

/** Enough for one bit per piece, plus two member names. */
export const REQUEST_BYTES_MAX = Math.ceil(PIECES_MAX / 8) + 4_096;
/** Enough for the largest file list, which is larger than a piece, plus the peer names. */
export const REPLY_BYTES_MAX = LIST_BYTES_MAX + 8_192;

/** Special `index` values for an empty reply, and for a reply that contains the file list. */
export const NO_PIECE_INDEX = -1;
export const LIST_INDEX = -2;

export const PIECE_REQUEST = record({
  /** The intended recipient. If another agent has taken over its address, that agent must not answer. */
  to: ["To", text],
  from: ["From", text],
  digest: ["Set", text],
  /** A bitmap of the pieces that the requester would accept. A zero-length bitmap requests the file list. */
  wanted: ["Wanted", bytes],
  /** True if the requester cannot reach any other peer, so no one else can pass pieces on to it. */
  isIsolated: ["Isolated", omitEmpty(flag)],
  /** The reply pauses after this many bytes, until the requester allows more. 0 for no limit. */
  windowBytes: ["Window", omitEmpty(uint32)],
});
export type PieceRequest = Of<typeof PIECE_REQUEST>;

export const PIECE_REPLY = record({
  index: ["Index", int],
  content: ["Content", bytes],
  /** True if the reply is empty only because the member is already sending at full capacity. */
  isBusy: ["Busy", omitEmpty(flag)],
  /** The receiver sends flow control credits only after it has seen this field. */
  obeysWindow: ["Windowed", flag],
  /** Other members that have the set or are downloading it. */
  peers: ["Peers", list(text)],
});
export type PieceReply = Of<typeof PIECE_REPLY>;

/** @param contentBytes the approximate size of the result. */
export function encodeMessage<T>(codec: Codec<T>, message: T, contentBytes = 0): Uint8Array {
  const writer = new MsgpackWriter(contentBytes + 1_024);
  codec.write(writer, message);
  return writer.view();
}

/** Byte arrays in the result are views into `encoded`. @throws {WireError} */
export function decodeMessage<T>(codec: Codec<T>, encoded: Uint8Array): T {
  return codec.read(new MsgpackReader().reset(encoded, 0, encoded.length));
}

/** The bitmap is just long enough for the highest index, and always has at least one byte. */
export function bitmapOf(indexes: readonly number[]): Uint8Array {
  const bitmap = new Uint8Array((Math.max(0, ...indexes) >> 3) + 1);
  for (const index of indexes) bitmap[index >> 3]! |= 1 << (index & 7);
  return bitmap;
}

/** The indexes of the set bits, in ascending order. */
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
