/**
 * Encodes the tags of a member as metadata of memberlist, and the mark of an agent that knows the extensions of the
 * protocol.
 *
 * ```
 * Serf protocol 3 and later   ff | MessagePack map {key: value}, both strings | mark 01, if there is room
 * Serf protocol 2             the value of the tag "role"
 * ```
 * See protocol.md D.9.
 */
import { bytesEqual } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { compareBytewise } from "../../base/go_text.ts";
import { FULL_META_PROTOCOL_MIN } from "../../memberlist/membership/local_member.ts";
import { META_BYTES_MAX, type NodeState } from "../../memberlist/state/node_state.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { decodeText, encodeText } from "../../wire/text.ts";

const TAGS_MAGIC = 0xff;
/** The first Serf protocol with tags other than "role". */
const TAGS_PROTOCOL_MIN = 3;

/** Other agents stop reading after the map, and pass the mark on. Later extensions can use higher values. */
const MARK = 1;

const reader = new MsgpackReader();

/**
 * Encodes the tags in the order of their keys, so that equal tags have equal bytes.
 *
 * @param protocol Serf's protocol version in use, 2..5.
 * @returns a new array, which can be longer than {@linkcode META_BYTES_MAX}.
 */
export function encodeTags(tags: ReadonlyMap<string, string>, protocol: number): Uint8Array {
  if (protocol < TAGS_PROTOCOL_MIN) return encodeText(tags.get("role") ?? "");
  const writer = new MsgpackWriter(META_BYTES_MAX).byte(TAGS_MAGIC).mapHeader(tags.size);
  for (const key of [...tags.keys()].sort(compareBytewise)) writer.string(key).string(tags.get(key)!);
  return writer.copy();
}

/** Encodes the metadata of the local node: the result of {@linkcode encodeTags}, and the mark if it has room. */
export function encodeMeta(tags: ReadonlyMap<string, string>, protocol: number): Uint8Array {
  const meta = encodeTags(tags, protocol);
  return protocol < TAGS_PROTOCOL_MIN || meta.length >= META_BYTES_MAX ? meta : Uint8Array.of(...meta, MARK);
}

/** True if the node announces that it knows the extensions: by the mark, or by its versions if the mark has no room. */
export function isMarked({ meta, versions }: Pick<NodeState, "meta" | "versions">): boolean {
  if (meta[0] !== TAGS_MAGIC) return false;
  if (meta.length === META_BYTES_MAX && versions.pMin === FULL_META_PROTOCOL_MIN) return true;
  return (meta[tagsEnd(meta)] ?? 0) >= MARK;
}

/** True if both have the same bytes, apart from the mark. */
export function hasSameTags(a: Uint8Array, b: Uint8Array): boolean {
  return bytesEqual(a.subarray(0, tagsEnd(a)), b.subarray(0, tagsEnd(b)));
}

/** @returns the index after the map of tags. Without a valid map, all of `meta` counts as tags. */
function tagsEnd(meta: Uint8Array): number {
  if (meta[0] !== TAGS_MAGIC) return meta.length;
  try {
    reader.reset(meta, 1);
    for (let strings = 2 * reader.mapCount(); strings > 0; strings--) reader.skipString();
    return reader.position;
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return meta.length;
  }
}

/** Decodes the tags in the order of `meta`. If `meta` is malformed, returns the tags before the error. Never throws. */
export function decodeTags(meta: Uint8Array): Map<string, string> {
  const tags = new Map<string, string>();
  if (meta[0] !== TAGS_MAGIC) return tags.set("role", decodeText(meta, 0, meta.length));
  try {
    reader.reset(meta, 1);
    for (let count = reader.mapCount(); count > 0; count--) tags.set(reader.string(), reader.string());
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
  return tags;
}
