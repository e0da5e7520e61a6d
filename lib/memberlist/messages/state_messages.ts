/** Codecs for the `alive`, `suspect` and `dead` messages. See messages.ts for conventions and layouts. */
import { containsAt, NO_BYTES } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { flag, type Of, omitEmpty, record, text, uint32 } from "../../wire/record.ts";
import { StructFields } from "../../wire/struct_fields.ts";
import { MessageType } from "./message_type.ts";
import type { NodeVersions } from "../state/node_state.ts";

const U16_MAX = 0xffff;
const U32_MAX = 0xffffffff;
/** The number of bytes in a complete Vsn field: one for each field of {@linkcode NodeVersions}, in the same order. */
const VERSION_BYTES = 6;

// Only one message is decoded at a time, so one reader is enough.
const reader = new MsgpackReader();

const ACCUSATION = record({
  /** The last known incarnation of the node. */
  incarnation: ["Incarnation", uint32],
  node: ["Node", text],
  /** The member that suspects the node or has declared it dead. */
  from: ["From", text],
  /**
   * True if a connection to the node was refused, which shows that the node's process exited. Used only in `dead`
   * messages. HashiCorp's agents ignore this field.
   */
  refused: ["Refused", omitEmpty(flag)],
});
/** The body of a `suspect` or `dead` message. To leave the cluster, a node sends a `dead` message about itself. */
export type Accusation = Of<typeof ACCUSATION>;

/** Creates a message in which member `from` reports a node as suspect or dead. */
export function accuse(
  { name, incarnation }: Readonly<{ name: string; incarnation: number }>,
  from: string,
): Accusation {
  return { incarnation, node: name, from, refused: false };
}

/** Appends a `suspect` or `dead` message. */
export function encodeAccusation(
  writer: MsgpackWriter,
  type: typeof MessageType.suspect | typeof MessageType.dead,
  accusation: Readonly<Accusation>,
): void {
  ACCUSATION.write(writer.byte(type), accusation);
}

/**
 * Decodes the `suspect` or `dead` message in `bytes[start, end)`. The range excludes the type byte.
 * @throws {WireError} when the message is malformed.
 */
export function decodeAccusation(bytes: Uint8Array, start: number, end: number): Accusation {
  return ACCUSATION.read(reader.reset(bytes, start, end));
}

/** An `alive` message. It is the most frequent membership message, so it has a specialized codec for speed. */
export interface Alive {
  /** The node's incarnation number, an unsigned 32-bit integer. */
  incarnation: number;
  node: string;
  /**
   * The node's IP address. The length is not validated. An IPv4 address can be encoded in 4 or 16 bytes and must be
   * relayed unchanged, because HashiCorp's agents compare addresses byte by byte.
   */
  addr: Uint8Array;
  /** The node's gossip port. If 0, the receiver substitutes its own gossip port. */
  port: number;
  meta: Uint8Array;
  /**
   * The node's protocol versions, or an empty array. Bytes 0 to 2 are the minimum, maximum and current memberlist
   * version. Bytes 3 to 5 are the minimum, maximum and current Serf version. Any extra bytes are ignored.
   */
  vsn: Uint8Array;
}

const ALIVE = new StructFields("Incarnation", "Node", "Addr", "Port", "Meta", "Vsn");

export function createAlive(): Alive {
  return { incarnation: 0, node: "", addr: NO_BYTES, port: 0, meta: NO_BYTES, vsn: NO_BYTES };
}

/** Appends an `alive` message. `vsn` must be six bytes long; see {@linkcode decodeAlive}. */
export function encodeAlive(writer: MsgpackWriter, alive: Readonly<Alive>): void {
  writer.byte(MessageType.alive).mapHeader(6);
  writer.string("Addr").bytes(alive.addr).string("Incarnation").uint(alive.incarnation);
  writer.string("Meta").bytes(alive.meta).string("Node").string(alive.node);
  writer.string("Port").uint(alive.port).string("Vsn").bytes(alive.vsn);
}

/**
 * Decodes the `alive` message in `bytes[start, end)`. The range excludes the type byte.
 * @throws {WireError} when the message is malformed or `Vsn` is truncated (1 to 5 bytes). Relaying a truncated `Vsn`
 *   would crash HashiCorp agents that use memberlist 0.6 or earlier.
 */
export function decodeAlive(bytes: Uint8Array, start: number, end: number, into: Alive): void {
  Object.assign(into, createAlive());
  reader.reset(bytes, start, end).beginStruct(ALIVE);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) into.incarnation = reader.uint(U32_MAX);
    else if (field === 1) into.node = reader.string();
    else if (field === 2) into.addr = reader.bytes() ?? NO_BYTES;
    else if (field === 3) into.port = reader.uint(U16_MAX);
    else if (field === 4) into.meta = reader.bytes() ?? NO_BYTES;
    else into.vsn = reader.bytes() ?? NO_BYTES;
  }
  checkVersionLength(into.vsn, start);
}

/**
 * Checks that the list of protocol versions is not truncated. An empty list is valid.
 * @throws {WireError} when `vsn` is 1 to 5 bytes long.
 */
export function checkVersionLength(vsn: Uint8Array, offset: number): void {
  if (vsn.length > 0 && vsn.length < VERSION_BYTES) {
    throw new WireError(`Vsn has ${vsn.length} bytes instead of ${VERSION_BYTES}`, offset);
  }
}

const NO_VERSIONS = new Uint8Array(VERSION_BYTES);

/** The size of the {@linkcode sharedVersions} cache. A cluster uses only a few distinct version combinations. */
const SHARED_SLOTS = 16;
const shared = new Array<Readonly<NodeVersions> | undefined>(SHARED_SLOTS).fill(undefined);

/**
 * Parses version bytes. If `vsn` is shorter than six bytes, all versions are 0.
 * @returns a read-only record, usually shared by all nodes with the same versions.
 */
export function sharedVersions(vsn: Uint8Array): Readonly<NodeVersions> {
  const bytes = vsn.length < VERSION_BYTES ? NO_VERSIONS : vsn;
  let sum = 0;
  for (let i = 0; i < VERSION_BYTES; i++) sum += bytes[i]!;
  const slot = sum % SHARED_SLOTS;
  const known = shared[slot];
  if (known !== undefined && containsAt(versionBytes(known, scratch), bytes, 0)) return known;
  const [pMin = 0, pMax = 0, pCur = 0, dMin = 0, dMax = 0, dCur = 0] = bytes;
  shared[slot] = { pMin, pMax, pCur, dMin, dMax, dCur };
  return shared[slot];
}

const scratch = new Uint8Array(VERSION_BYTES);

/** Writes the six protocol version bytes to the given array, and returns that array. */
export function versionBytes(
  versions: Readonly<NodeVersions>,
  into: Uint8Array = new Uint8Array(6),
): Uint8Array {
  into[0] = versions.pMin;
  into[1] = versions.pMax;
  into[2] = versions.pCur;
  into[3] = versions.dMin;
  into[4] = versions.dMax;
  into[5] = versions.dCur;
  return into;
}
