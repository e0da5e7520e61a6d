/**
 * Codecs for the two TCP messages that consist of several parts: `pushPull`, and `user`, which carries Serf's data.
 *
 * ```
 * 06 {Brief? bool, Join bool, Nodes int, UserStateLen int}   then Nodes entries   then UserStateLen raw bytes
 *    entry {Addr, Incarnation u32, Meta, Name, Port u16, State int, Vsn}
 * 08 {UserMsgLen int}                                        then UserMsgLen raw bytes
 * ```
 * The parts are decoded in sequence from a single reader. A push/pull contains an entry for every node in the cluster,
 * so it has a specialized codec for speed. See protocol.md B.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import type { Steps } from "../../base/sliced_work.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { single, uint } from "../../wire/record.ts";
import { StructFields } from "../../wire/struct_fields.ts";
import { MessageType } from "./message_type.ts";
import { checkVersionLength } from "./state_messages.ts";

const U16_MAX = 0xffff;
const U32_MAX = 0xffffffff;

/** The maximum number of nodes in a push/pull. The latest version of HashiCorp's memberlist has the same limit. */
export const PUSH_PULL_NODES_MAX = 1_048_576;
/** The maximum size of the Serf data in a push/pull. For `user` messages, stream_frames.ts sets a lower limit. */
export const SERF_DATA_BYTES_MAX: number = 20 * 1024 * 1024;

/**
 * The maximum number of MessagePack values that a push/pull may contain in unrecognized fields. Well-behaved agents do
 * not send such fields.
 */
const UNKNOWN_VALUES_MAX = 64 * 1024;
/** The maximum size of a node entry in bytes. Valid entries are under 1.2 KiB. */
const NODE_BYTES_MAX = 64 * 1024;

export interface PushPullHeader {
  /** The number of node entries. */
  nodes: number;
  userStateLen: number;
  join: boolean;
  /** True if both sides may leave out events that can be fetched separately. Standard members ignore this field. */
  isBrief?: boolean;
}

const HEADER = new StructFields("Nodes", "UserStateLen", "Join", "Brief");

export function encodePushPullHeader(writer: MsgpackWriter, header: Readonly<PushPullHeader>): void {
  writer.byte(MessageType.pushPull).mapHeader(header.isBrief ? 4 : 3);
  if (header.isBrief) writer.string("Brief").bool(true);
  writer.string("Join").bool(header.join).string("Nodes").uint(header.nodes).string("UserStateLen").uint(
    header.userStateLen,
  );
}

/**
 * Decodes the header of a push/pull.
 * @throws {WireError} when the header is malformed, or declares a size above {@linkcode PUSH_PULL_NODES_MAX} or
 *   {@linkcode SERF_DATA_BYTES_MAX}.
 */
export function decodePushPullHeader(reader: MsgpackReader): PushPullHeader {
  const header: PushPullHeader = { nodes: 0, userStateLen: 0, join: false };
  reader.beginStruct(HEADER);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) header.nodes = reader.uint(PUSH_PULL_NODES_MAX);
    else if (field === 1) header.userStateLen = reader.uint(SERF_DATA_BYTES_MAX);
    else if (field === 2) header.join = reader.bool();
    else header.isBrief = reader.bool();
  }
  return header;
}

/** One node's entry in a push/pull. Byte fields are views into the message buffer. */
export interface PushPullNode {
  name: string;
  /** The IP address. The length is not validated. */
  addr: Uint8Array;
  /** The node's gossip port. If 0, the receiver substitutes its own gossip port. */
  port: number;
  meta: Uint8Array;
  incarnation: number;
  /** A {@linkcode NodeStatus}. Nodes with an unknown status are ignored. */
  state: number;
  /**
   * The node's protocol versions, or an empty array. Bytes 0 to 2 are the minimum, maximum and current memberlist
   * version. Bytes 3 to 5 are the minimum, maximum and current Serf version. Any extra bytes are ignored.
   */
  vsn: Uint8Array;
}

export function createPushPullNode(): PushPullNode {
  return { name: "", addr: NO_BYTES, port: 0, meta: NO_BYTES, incarnation: 0, state: 0, vsn: NO_BYTES };
}

const NODE = new StructFields("Name", "Addr", "Port", "Meta", "Incarnation", "State", "Vsn");

export function encodePushPullNode(writer: MsgpackWriter, node: Readonly<PushPullNode>): void {
  writer.mapHeader(7).string("Addr").bytes(node.addr).string("Incarnation").uint(node.incarnation);
  writer.string("Meta").bytes(node.meta).string("Name").string(node.name);
  writer.string("Port").uint(node.port).string("State").uint(node.state).string("Vsn").bytes(node.vsn);
}

/** Decodes the next entry into `node`. @throws {WireError} when the entry is malformed. */
export function decodePushPullNode(reader: MsgpackReader, node: PushPullNode): void {
  Object.assign(node, createPushPullNode());
  const start = reader.position;
  reader.beginStruct(NODE);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) node.name = reader.string();
    else if (field === 1) node.addr = reader.bytes() ?? NO_BYTES;
    else if (field === 2) node.port = reader.uint(U16_MAX);
    else if (field === 3) node.meta = reader.bytes() ?? NO_BYTES;
    else if (field === 4) node.incarnation = reader.uint(U32_MAX);
    else if (field === 5) node.state = reader.int();
    else node.vsn = reader.bytes() ?? NO_BYTES;
  }
  checkVersionLength(node.vsn, start);
}

/** Validates and skips the next entry. Applies the same checks as {@linkcode decodePushPullNode}, plus a size limit. */
function validatePushPullNode(reader: MsgpackReader): void {
  const start = reader.position;
  reader.beginStruct(NODE);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) reader.skipString();
    else if (field === 1 || field === 3) reader.skipBytes();
    else if (field === 2) reader.uint(U16_MAX);
    else if (field === 4) reader.uint(U32_MAX);
    else if (field === 5) reader.int();
    else checkVersionLength(reader.bytes() ?? NO_BYTES, start);
  }
  if (reader.position - start > NODE_BYTES_MAX) throw new WireError("a node is too large", start);
}

/**
 * An incoming push/pull. The constructor validates the whole message, but keeps the node entries as raw bytes to save
 * memory. The entries are decoded on each call to {@linkcode visitNodes}.
 */
export class PushPullMessage {
  readonly join: boolean;
  readonly isBrief: boolean;
  readonly nodeCount: number;
  /** Serf's part of the push/pull, as a view into the message. */
  readonly userState: Uint8Array;
  readonly #message: Uint8Array;
  readonly #nodesStart: number;

  /**
   * Validates a push/pull message. Trailing bytes are ignored.
   * @param message the message, including its type byte. Must not be modified while this object is in use.
   * @throws {WireError} when the message is malformed, truncated or too large.
   */
  constructor(message: Uint8Array) {
    const reader = new MsgpackReader({ skippedMax: UNKNOWN_VALUES_MAX }).reset(
      message,
      Math.min(1, message.length),
    );
    const header = decodePushPullHeader(reader);
    this.join = header.join;
    this.isBrief = header.isBrief === true;
    this.nodeCount = header.nodes;
    this.#message = message;
    this.#nodesStart = reader.position;
    for (let i = 0; i < this.nodeCount; i++) validatePushPullNode(reader);
    this.userState = reader.raw(header.userStateLen);
  }

  /**
   * Calls `visit` for each node in message order, yielding after each one so that other messages can be handled. The
   * object passed to `visit` is reused between calls.
   */
  *visitNodes(visit: (node: Readonly<PushPullNode>) => void): Steps {
    const reader = new MsgpackReader().reset(this.#message, this.#nodesStart);
    const node = createPushPullNode();
    for (let i = 0; i < this.nodeCount; i++) {
      decodePushPullNode(reader, node);
      visit(node);
      yield;
    }
  }
}

const USER_HEADER = single("UserMsgLen", uint(SERF_DATA_BYTES_MAX));

/** Writes the stream header for a `user` message. The caller must then append `userMsgLen` bytes of content. */
export function encodeUserHeader(writer: MsgpackWriter, userMsgLen: number): void {
  USER_HEADER.write(writer.byte(MessageType.user), userMsgLen);
}

/**
 * Decodes the stream header of a `user` message.
 * @returns the length of the content that follows the header.
 * @throws {WireError} when the header is malformed, or the length is above {@linkcode SERF_DATA_BYTES_MAX}.
 */
export function decodeUserHeader(reader: MsgpackReader): number {
  return USER_HEADER.read(reader);
}

/**
 * Decodes a `user` message that was received on a stream.
 * @param message begins with its type byte.
 * @returns the content, as a view into `message`.
 * @throws {WireError} when the message is malformed.
 */
export function decodeUserStream(message: Uint8Array): Uint8Array {
  const reader = new MsgpackReader().reset(message, Math.min(1, message.length));
  return reader.raw(decodeUserHeader(reader));
}
