/** Decodes arbitrary MessagePack values, for RPC records whose fields the client does not know in advance. */
import { WireError } from "../base/errors.ts";
import type { GoValue } from "../base/go_literal.ts";
import type { MsgpackReader } from "../wire/msgpack_reader.ts";

/** A decoded value. Integers above 2^53-1 become bigints. Maps preserve the input order. */
export type RpcValue = GoValue;

/** The maximum nesting depth of lists and maps. The deepest known value, a member list with tags, has four levels. */
const DEPTH_MAX = 16;

/**
 * Decodes one MessagePack value. Byte arrays are copied.
 * @param bytes the buffer that `reader` reads from.
 * @throws {WireError} on truncated values, extension types, non-string map keys or excessive nesting.
 */
export function decodeValue(reader: MsgpackReader, bytes: Uint8Array, depth = 0): RpcValue {
  const head = bytes[reader.position] ?? 0xc1;
  if (reader.takeNil()) return null;
  if (head === 0xc2 || head === 0xc3) return reader.bool();
  if (head === 0xca || head === 0xcb) return reader.float();
  if (head <= 0x7f || (head >= 0xcc && head <= 0xcf)) return reader.uint64OrBig();
  if (head >= 0xe0 || (head >= 0xd0 && head <= 0xd3)) return reader.int();
  if (head >= 0xc4 && head <= 0xc6) return reader.bytes()!.slice();
  if ((head & 0xe0) === 0xa0 || (head >= 0xd9 && head <= 0xdb)) return reader.string();
  if (depth >= DEPTH_MAX) throw new WireError("nested too deeply", reader.position);
  if ((head & 0xf0) === 0x90 || head === 0xdc || head === 0xdd) {
    const list: RpcValue[] = [];
    for (let left = reader.arrayHeader(); left > 0; left--) list.push(decodeValue(reader, bytes, depth + 1));
    return list;
  }
  return decodeValueMap(reader, bytes, depth);
}

/**
 * Decodes a map, treating nil as an empty map.
 * @throws {WireError} if the value is not a map or contains an invalid value.
 */
export function decodeValueMap(reader: MsgpackReader, bytes: Uint8Array, depth = 0): Map<string, RpcValue> {
  const map = new Map<string, RpcValue>();
  for (let left = reader.mapHeader(); left > 0; left--) {
    const key = reader.string();
    map.set(key, decodeValue(reader, bytes, depth + 1));
  }
  return map;
}
