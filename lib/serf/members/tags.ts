/**
 * Encodes and decodes member metadata: tags, protocol extension level and service instances ("copies").
 * ```
 * Serf protocol 3 and later   ff | MessagePack map {key: value}, both strings | level | copies
 * Serf protocol 2             the value of the "role" tag
 * ```
 * The level and the copies are each included only if there is room. See protocol.md D.9.
 */
import { bytesEqual } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { compareBytewise } from "../../base/go_text.ts";
import type { ServiceCopy, ServiceNews } from "../../base/service_copy.ts";
import { FULL_META_PROTOCOL_MIN } from "../../memberlist/membership/local_member.ts";
import { META_BYTES_MAX, type NodeState } from "../../memberlist/state/node_state.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { decodeText, encodeText } from "../../wire/text.ts";
import { decodeNews, encodeNews } from "./copies.ts";

const TAGS_MAGIC = 0xff;
/** The first Serf protocol version that supports tags other than "role". */
const TAGS_PROTOCOL_MIN = 3;

/**
 * The extension level is a byte after the tags that says which protocol extensions a member supports. Each level
 * includes all lower levels. Agents without the extensions ignore everything after the tags, but still forward it.
 */
export const ExtensionLevel = { eventLog: 1, services: 2, relays: 3 } as const;

const reader = new MsgpackReader();

/**
 * Encodes the tags sorted by key, so that the same tags always produce the same bytes.
 * @param protocol the Serf protocol version in use, 2..5.
 * @returns a new array, which can be longer than {@linkcode META_BYTES_MAX}.
 */
export function encodeTags(tags: ReadonlyMap<string, string>, protocol: number): Uint8Array {
  if (protocol < TAGS_PROTOCOL_MIN) return encodeText(tags.get("role") ?? "");
  const writer = new MsgpackWriter(META_BYTES_MAX).byte(TAGS_MAGIC).mapHeader(tags.size);
  for (const [key, value] of sorted(tags)) writer.string(key).string(value);
  return writer.copy();
}

/**
 * Encodes the local node's metadata: the tags ({@linkcode encodeTags}), followed by the extension level and service
 * state if they fit.
 */
export function encodeMeta(
  tags: ReadonlyMap<string, string>,
  protocol: number,
  copies: readonly ServiceCopy[] = [],
  failedRuns: readonly string[] = [],
): Uint8Array {
  const meta = encodeTags(tags, protocol);
  if (protocol < TAGS_PROTOCOL_MIN || meta.length >= META_BYTES_MAX) return meta;
  const news = encodeNews({ copies, failedRuns }, sorted(tags), META_BYTES_MAX - meta.length - 1);
  return Uint8Array.of(...meta, ExtensionLevel.relays, ...news);
}

/** Returns the {@linkcode ExtensionLevel} that the metadata advertises, or 0 if there is none. */
export function extensionLevelOf(meta: Uint8Array): number {
  return meta[tagsEnd(meta)] ?? 0;
}

/** Returns a member's service instances, or undefined if the metadata does not include them. Never throws. */
export function readCopies(meta: Uint8Array): readonly ServiceCopy[] | undefined {
  return readNews(meta)?.copies;
}

/**
 * Returns the member's service instances and the names of its failed deployments, or undefined if the member cannot
 * report them. Never throws.
 */
export function readNews(meta: Uint8Array): ServiceNews | undefined {
  const end = tagsEnd(meta);
  return (meta[end] ?? 0) < ExtensionLevel.services
    ? undefined
    : decodeNews(meta.subarray(end + 1), (index) => tagAt(meta, index));
}

/** @param meta must have a valid tag map. */
function tagAt(meta: Uint8Array, index: number): [key: string, value: string] | undefined {
  reader.reset(meta, 1);
  if (index >= reader.mapCount()) return undefined;
  for (let strings = 2 * index; strings > 0; strings--) reader.skipString();
  return [reader.string(), reader.string()];
}

/**
 * True if the node advertises support for the protocol extensions. Support is normally indicated by a byte after the
 * tags. If the tags leave no room for that byte, the node announces a special minimum protocol version instead.
 */
export function announcesExtensions({ meta, versions }: Pick<NodeState, "meta" | "versions">): boolean {
  if (meta[0] !== TAGS_MAGIC) return false;
  if (meta.length === META_BYTES_MAX && versions.pMin === FULL_META_PROTOCOL_MIN) return true;
  return extensionLevelOf(meta) >= ExtensionLevel.eventLog;
}

/** True if the encoded tags are identical. Ignores any metadata after the tags. */
export function hasSameTags(a: Uint8Array, b: Uint8Array): boolean {
  return bytesEqual(a.subarray(0, tagsEnd(a)), b.subarray(0, tagsEnd(b)));
}

function sorted(tags: ReadonlyMap<string, string>): [string, string][] {
  return [...tags].sort(([a], [b]) => compareBytewise(a, b));
}

/** @returns the offset just past the tag map, or the length of `meta` if there is no valid map. */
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

/**
 * Decodes the tags, preserving their order. Never throws: if `meta` is malformed, returns the tags read so far.
 * @param isNeeded if given, other tags may be left out. Their values take most of the time to decode.
 */
export function decodeTags(meta: Uint8Array, isNeeded?: (key: string) => boolean): Map<string, string> {
  const tags = new Map<string, string>();
  if (meta[0] !== TAGS_MAGIC) return tags.set("role", decodeText(meta, 0, meta.length));
  try {
    reader.reset(meta, 1);
    for (let count = reader.mapCount(); count > 0; count--) {
      const key = reader.string();
      if (isNeeded?.(key) === false) reader.skipString();
      else tags.set(key, reader.string());
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
  return tags;
}
