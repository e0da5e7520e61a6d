/**
 * Codecs for the failure detector's messages: ping, indirect ping, ack and nack. Pings and acks are the most frequent
 * messages, so they have specialized codecs for speed. See messages.ts for conventions and layouts.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { message } from "../../wire/message.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { bytes, flag, type Of, omitEmpty, record, single, text, uint16, uint32 } from "../../wire/record.ts";
import { StructFields } from "../../wire/struct_fields.ts";
import { MessageType } from "./message_type.ts";

const U16_MAX = 0xffff;
const U32_MAX = 0xffffffff;

// Only one message is decoded at a time, so one reader is enough.
const reader = new MsgpackReader();

/** A ping. The receiver answers with an ack. */
export interface Ping {
  /** An unsigned 32-bit integer that is echoed in the ack. */
  seqNo: number;
  /** The target node's name. If empty, any node will answer. */
  node: string;
  /**
   * The IP address to send the ack to. It should be 4 or 16 bytes long, but the length is not validated. If the address
   * is empty or the port is 0, the ack goes to the packet's sender. The `source*` fields are not encoded when empty.
   */
  sourceAddr: Uint8Array;
  sourcePort: number;
  sourceNode: string;
  /** TCP only. Asks the receiver to keep the connection open. HashiCorp's agents ignore this field. */
  hold: boolean;
  /**
   * TCP only. A request for a diagnostic report (lib/report/report.ts), at most {@linkcode ASK_BYTES_MAX} bytes. Empty
   * if no report is requested. HashiCorp's agents ignore this field.
   */
  ask: Uint8Array;
  /**
   * The address that the sender expects the node to advertise, such as `10.0.0.1:7946`. A node that advertises a
   * different address does not answer. An empty string matches any address. HashiCorp's agents ignore this field.
   */
  at: string;
}

/** The maximum size of a request for a diagnostic report, in bytes. */
export const ASK_BYTES_MAX = 4 * 1024;
/** The maximum size of a diagnostic report in bytes. The ack that carries it is limited to 64 KiB. */
export const ANSWER_BYTES_MAX: number = 60 * 1024;

const PING = new StructFields("SeqNo", "Node", "SourceAddr", "SourcePort", "SourceNode", "Hold", "Ask", "At");

export function createPing(): Ping {
  return {
    seqNo: 0,
    node: "",
    sourceAddr: NO_BYTES,
    sourcePort: 0,
    sourceNode: "",
    hold: false,
    ask: NO_BYTES,
    at: "",
  };
}

/**
 * Creates a ping. The first parameter is the node that sends the ping.
 * @param node the name of the node to ping.
 */
export function pingFrom(
  { name, ip, port }: Readonly<{ name: string; ip: Uint8Array; port: number }>,
  seqNo: number,
  node: string,
): Ping {
  return { ...createPing(), seqNo, node, sourceAddr: ip, sourcePort: port, sourceNode: name };
}

/**
 * Appends a ping to `writer`.
 * @param pad padding, used to test which packet sizes get through. The receiver ignores the padding.
 */
export function encodePing(writer: MsgpackWriter, ping: Readonly<Ping>, pad: Uint8Array = NO_BYTES): void {
  const asks = ping.ask.length > 0;
  const hasAt = ping.at !== "";
  const isPadded = pad.length > 0;
  const hasAddr = ping.sourceAddr.length > 0;
  const hasNode = ping.sourceNode !== "";
  const hasPort = ping.sourcePort !== 0;
  const optional = +asks + +hasAt + +ping.hold + +isPadded + +hasAddr + +hasNode + +hasPort;
  writer.byte(MessageType.ping).mapHeader(2 + optional);
  if (asks) writer.string("Ask").bytes(ping.ask);
  if (hasAt) writer.string("At").string(ping.at);
  if (ping.hold) writer.string("Hold").bool(true);
  writer.string("Node").string(ping.node);
  if (isPadded) writer.string("Pad").bytes(pad);
  writer.string("SeqNo").uint(ping.seqNo);
  if (hasAddr) writer.string("SourceAddr").bytes(ping.sourceAddr);
  if (hasNode) writer.string("SourceNode").string(ping.sourceNode);
  if (hasPort) writer.string("SourcePort").uint(ping.sourcePort);
}

/**
 * Decodes the ping in `bytes[start, end)`. The range excludes the type byte.
 * @throws {WireError} when the message is malformed.
 */
export function decodePing(bytes: Uint8Array, start: number, end: number, into: Ping): void {
  Object.assign(into, createPing());
  reader.reset(bytes, start, end).beginStruct(PING);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) into.seqNo = reader.uint(U32_MAX);
    else if (field === 1) into.node = reader.string();
    else if (field === 2) into.sourceAddr = reader.bytes() ?? NO_BYTES;
    else if (field === 3) into.sourcePort = reader.uint(U16_MAX);
    else if (field === 4) into.sourceNode = reader.string();
    else if (field === 5) into.hold = reader.bool();
    else if (field === 6) into.ask = reader.bytes() ?? NO_BYTES;
    else into.at = reader.string();
  }
}

const INDIRECT_PING = record({
  seqNo: ["SeqNo", uint32],
  /** The IP address of the node to ping. The length is not validated. */
  target: ["Target", bytes],
  /** The port of the node to ping. If 0, the receiver substitutes its own gossip port. */
  port: ["Port", uint16],
  /** The name of the node to ping. */
  node: ["Node", text],
  /** True if the sender wants a nack (negative acknowledgment) when the target does not answer. */
  nack: ["Nack", flag],
  // Where to send the ack, as in a direct ping.
  sourceAddr: ["SourceAddr", omitEmpty(bytes)],
  sourcePort: ["SourcePort", omitEmpty(uint16)],
  sourceNode: ["SourceNode", omitEmpty(text)],
});
/** A request to ping another node. */
export type IndirectPing = Of<typeof INDIRECT_PING>;
export const { encode: encodeIndirectPing, decode: decodeIndirectPing } = message(
  MessageType.indirectPing,
  INDIRECT_PING,
);

/** The answer to a ping. */
export interface Ack {
  seqNo: number;
  /** A version byte followed by the sender's network coordinate. Null if the ack is for a TCP or indirect ping. */
  payload: Uint8Array | null;
  /** TCP only. True if the responder will keep the connection open. */
  hold: boolean;
  /**
   * TCP only. The requested diagnostic report, at most {@linkcode ANSWER_BYTES_MAX} bytes. Null if there is no report,
   * and empty if the request was rate-limited.
   */
  answer: Uint8Array | null;
}

const ACK = new StructFields("SeqNo", "Payload", "Hold", "Answer");

export function createAck(): Ack {
  return { seqNo: 0, payload: null, hold: false, answer: null };
}

export function encodeAck(
  writer: MsgpackWriter,
  seqNo: number,
  payload: Uint8Array | null,
  hold = false,
  answer: Uint8Array | null = null,
): void {
  writer.byte(MessageType.ack).mapHeader(2 + Number(hold) + Number(answer !== null));
  if (answer !== null) writer.string("Answer").bytes(answer);
  if (hold) writer.string("Hold").bool(true);
  writer.string("Payload").bytes(payload).string("SeqNo").uint(seqNo);
}

/**
 * Decodes the ack in `bytes[start, end)`. The range excludes the type byte.
 * @throws {WireError} when the message is malformed.
 */
export function decodeAck(bytes: Uint8Array, start: number, end: number, into: Ack): void {
  Object.assign(into, createAck());
  reader.reset(bytes, start, end).beginStruct(ACK);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) into.seqNo = reader.uint(U32_MAX);
    else if (field === 1) into.payload = reader.bytes();
    else if (field === 2) into.hold = reader.bool();
    else into.answer = reader.bytes();
  }
}

/** A nack reports that an indirect ping went unanswered. It carries the request's sequence number. */
export const { encode: encodeNack, decode: decodeNack } = message(MessageType.nack, single("SeqNo", uint32));
