/** A second, simple implementation that finds the user messages in a datagram. */
import { WireError } from "../../../lib/base/errors.ts";
import { decompressMessage, MessageType } from "../../../lib/memberlist/messages/messages.ts";
import { decodeCompound } from "../../../lib/wire/compound.ts";
import { checkCrcHeader } from "../../../lib/wire/crc32.ts";
import type { Label } from "../../../lib/wire/label.ts";
import { toHex } from "../../golden/sample.ts";

/** Limit for the messages that a receiver handles in one datagram. */
export const MESSAGES_MAX = 512;
const DEPTH_MAX = 8;
const INFLATED_BYTES_MAX = 65_536;

/** The user messages of a datagram without label and encryption. */
export function userMessagesIn(packet: Uint8Array): Uint8Array[] {
  const received: Uint8Array[] = [];
  let messagesLeft = MESSAGES_MAX;
  let inflatableBytes = INFLATED_BYTES_MAX;

  const inflate = (message: Uint8Array): Uint8Array => {
    const allowance = inflatableBytes;
    inflatableBytes = 0;
    const inner = decompressMessage(message, 1, message.length, allowance);
    inflatableBytes = allowance - inner.length;
    return inner;
  };
  const unwrap = (message: Uint8Array, depth: number) => {
    if (messagesLeft === 0 || depth > DEPTH_MAX) return;
    messagesLeft--;
    const [type] = message;
    if (type === MessageType.user) received.push(message.subarray(1));
    tolerating(() => {
      if (type === MessageType.compress) unwrap(inflate(message), depth + 1);
      if (type !== MessageType.compound) return;
      decodeCompound(message, 1, message.length, (from, to) => unwrap(message.subarray(from, to), depth + 1));
    });
  };
  tolerating(() => {
    const start = packet[0] === MessageType.crc ? checkCrcHeader(packet, 0, packet.length) : 0;
    unwrap(packet.subarray(start), 0);
  });
  return received;
}

/** The end of the packet's label. Undefined when the packet has another label or no label. */
export function plainLabelEnd(packet: Uint8Array, { text, bytes }: Label): number | undefined {
  if (packet[0] !== MessageType.label) return text === "" ? 0 : undefined;
  const shown = packet.subarray(2, 2 + (packet[1] ?? 0));
  const isWhole = shown.length > 0 && shown.length === packet[1];
  return isWhole && toHex(shown) === toHex(bytes) ? 2 + shown.length : undefined;
}

/** Runs `action`, and ignores the rest of a message after malformed input. */
function tolerating(action: () => void): void {
  try {
    action();
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
}
