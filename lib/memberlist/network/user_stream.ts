/** Sends a user message (a message of Serf) over TCP, because it is too long for a datagram. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import { type TransportError, WireError } from "../../base/errors.ts";
import type { FrameReader } from "../../base/ports.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { decodeUserStream, encodeUserHeader, MessageType } from "../messages/messages.ts";
import type { Network } from "./network.ts";
import type { StreamDirection, StreamFrames } from "./stream_frames.ts";

/** Waits until the peer has handled the message and closed the stream. So the sender is no faster than the peer. */
export const ANY_REPLY: FrameReader = { scan: (_, length) => length };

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
 * @param newReader reads the reply. Without it, the exchange ends when the message was sent.
 */
export function sendUserRequest(
  { transport, options, metrics }: MemberlistEngine,
  to: Address,
  request: Uint8Array,
  done: (error?: TransportError, reply?: Uint8Array | null) => void,
  newReader?: () => FrameReader,
): void {
  transport.openExchange(to, request, options.tcpTimeoutMs, {
    newFrameReader() {
      metrics.counter("memberlist.tcp.sent", request.length);
      return newReader?.() ?? null;
    },
    onReply: (reply) => done(undefined, reply),
    onError: done,
  });
}

/**
 * @param message as for {@linkcode encodeUserFrame}. The reply has the same form.
 * @param done as for {@linkcode sendUserRequest}. `reply` is undefined after a failure, or without a valid reply.
 */
export function askUser(
  { engine, frames }: Network,
  to: Address,
  message: Uint8Array,
  done: (reply?: Uint8Array) => void,
): void {
  const decode = (frame: Uint8Array) => {
    try {
      const reply = frames.decode(frame, "reply", to);
      return reply[0] === MessageType.user ? decodeUserStream(reply) : undefined;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      engine.counters.malformed++;
      return undefined;
    }
  };
  const request = encodeUserFrame(frames, message, "request");
  const newReader = () => frames.newFrameReader("reply");
  sendUserRequest(engine, to, request, (_, frame) => done(frame ? decode(frame) : undefined), newReader);
}
