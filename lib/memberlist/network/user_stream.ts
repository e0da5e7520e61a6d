/** Sends a user message (a message of Serf) over TCP, because it is too long for a datagram. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import type { TransportError } from "../../base/errors.ts";
import type { FrameReader } from "../../base/ports.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { encodeUserHeader } from "../messages/messages.ts";
import type { StreamDirection, StreamFrames } from "./stream_frames.ts";

/** No reply is expected, so the first byte of one ends the exchange. */
const ANY_REPLY: FrameReader = { scan: (_, length) => length };

// Only one message is encoded at a time, so all callers can share the writer.
const writer = new MsgpackWriter();

/**
 * Encodes a frame that can be sent to any number of members.
 *
 * @param message Serf's type byte and body; copied. Agents of this program accept at most 64 KiB.
 * @param mayCompress false for batches of events. They would be compressed once for each member that fetches them, and
 *   that takes about a fifth of the processor time of their sender.
 */
export function encodeUserFrame(
  frames: StreamFrames,
  message: Uint8Array,
  direction: StreamDirection,
  mayCompress = false,
): Uint8Array {
  encodeUserHeader(writer.reset(), message.length);
  return frames.encode(writer.raw(message).view(), direction, mayCompress);
}

/**
 * @param request the result of {@linkcode encodeUserFrame}.
 * @param done called once, when the message was sent or has failed. Never called if the transport is closed first.
 * @param awaitsEnd true to wait until the peer has handled the message and closed the stream. So the sender is no
 *   faster than the peer.
 */
export function sendUserRequest(
  { transport, options, metrics }: MemberlistEngine,
  to: Address,
  request: Uint8Array,
  done: (error?: TransportError) => void,
  awaitsEnd = false,
): void {
  transport.openExchange(to, request, options.tcpTimeoutMs, {
    newFrameReader() {
      metrics.counter("memberlist.tcp.sent", request.length);
      return awaitsEnd ? ANY_REPLY : null;
    },
    onReply: () => done(),
    onError: done,
  });
}
