/** Encodes and decodes relay messages, which ask a member to forward a message to another node. */
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { bytes, record, text, uint16 } from "../../wire/record.ts";
import { SerfMessageType } from "../gossip/message_type.ts";

const reader = new MsgpackReader();

export interface RelayMessage {
  /** The destination IP address: 4 or 16 bytes. May be any length if the message is malformed. */
  ip: Uint8Array;
  port: number;
  /** The destination node's name. Standard members leave it empty. */
  destName: string;
  /** The Serf message to forward verbatim, starting with its type byte. Its contents are not validated. */
  inner: Uint8Array;
}

const UDP_ADDR = record({ ip: ["IP", bytes], port: ["Port", uint16], zone: ["Zone", text] });
const HEADER = record({ to: ["DestAddr", UDP_ADDR], destName: ["DestName", text] });

export function encodeRelay(writer: MsgpackWriter, relay: Readonly<RelayMessage>): void {
  const { ip, port, destName, inner } = relay;
  HEADER.write(writer.byte(SerfMessageType.relay), { to: { ip, port, zone: "" }, destName });
  writer.raw(inner);
}

/** @throws {WireError} when the header is malformed. */
export function decodeRelay(bytes: Uint8Array, start: number, end: number): RelayMessage {
  const { to: { ip, port }, destName } = HEADER.read(reader.reset(bytes, start, end));
  return { ip, port, destName, inner: reader.rest() };
}
