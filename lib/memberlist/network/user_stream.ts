/** Sends a user message (a message of Serf) over TCP, because it is too long for a datagram. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import type { TransportError } from "../../base/errors.ts";
import type { FrameReader } from "../../base/ports.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { encodeUserHeader } from "../messages/messages.ts";
import type { StreamFrames } from "./stream_frames.ts";

/** No reply is expected, so the first byte of one ends the exchange. */
const ANY_REPLY: FrameReader = { scan: (_, length) => length };

/** Encodes a request that can be sent to any number of members. @param message the content, without type byte 8. */
export function encodeUserRequest(frames: StreamFrames, message: Uint8Array): Uint8Array {
  const writer = new MsgpackWriter(message.length + 32);
  encodeUserHeader(writer, message.length);
  return frames.encode(writer.raw(message).view(), "request");
}

/**
 * @param request the result of {@linkcode encodeUserRequest}.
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
