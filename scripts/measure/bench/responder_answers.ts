/** Creates the answers of members that do not exist: an ack for each ping in a packet. */
import {
  createPing,
  decodeIndirectPing,
  decodePing,
  decompressMessage,
  encodeAck,
  MessageType,
} from "../../../lib/memberlist/messages/messages.ts";
import { decodeCompound } from "../../../lib/wire/compound.ts";
import { CRC_HEADER_BYTES } from "../../../lib/wire/crc32.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";

const INFLATED_BYTES_MAX = 1 << 20;

const ping = createPing();
const writer = new MsgpackWriter();

/**
 * @param packet a packet without label and encryption.
 * @returns one ack for each direct or indirect ping in the packet.
 */
export function repliesTo(packet: Uint8Array): Uint8Array[] {
  const acks: Uint8Array[] = [];
  const start = packet[0] === MessageType.crc ? CRC_HEADER_BYTES : 0;
  collectAcks(packet, start, packet.length, acks);
  return acks;
}

function collectAcks(bytes: Uint8Array, start: number, end: number, acks: Uint8Array[]): void {
  switch (bytes[start]) {
    case MessageType.ping:
      decodePing(bytes, start + 1, end, ping);
      return void acks.push(createAck(ping.seqNo));
    case MessageType.indirectPing:
      return void acks.push(createAck(decodeIndirectPing(bytes, start + 1, end).seqNo));
    case MessageType.compound:
      decodeCompound(bytes, start + 1, end, (from, to) => collectAcks(bytes, from, to, acks));
      return;
    case MessageType.compress: {
      const inner = decompressMessage(bytes, start + 1, end, INFLATED_BYTES_MAX);
      return collectAcks(inner, 0, inner.length, acks);
    }
  }
}

function createAck(seqNo: number): Uint8Array {
  writer.reset();
  encodeAck(writer, seqNo, null);
  return writer.copy();
}
