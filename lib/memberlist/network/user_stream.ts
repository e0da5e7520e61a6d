/** Sends Serf's messages over TCP when they are too long for a datagram. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import { type TransportError, WireError } from "../../base/errors.ts";
import type { FrameReader } from "../../base/ports.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { decodeUserStream, encodeUserHeader, MessageType } from "../messages/messages.ts";
import type { Network } from "./network.ts";
import type { StreamDirection, StreamFrames } from "./stream_frames.ts";

/**
 * A reader that accepts any reply. Using this reader makes the sender wait until the peer has handled the message and
 * closed the stream. The wait provides backpressure.
 */
export const ANY_REPLY: FrameReader = { scan: (_, length) => length };

// Only one message is encoded at a time, so all callers can share the writer.
const writer = new MsgpackWriter();

/**
 * Wraps a Serf message for sending over TCP. The result can be reused for any number of recipients.
 *
 * @param message the Serf message, starting with its type byte. The bytes are copied. The size is not checked here, but
 *   recipients that run this implementation reject messages over 64 KiB.
 * @param mayCompress whether compression is allowed. Pass false for event batches. Each recipient gets its own batch,
 *   so compression would take about a fifth of the sender's CPU time.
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
 * Sends an encoded `user` message over TCP.
 * @param request the result of {@linkcode encodeUserFrame}.
 * @param done called once, when the request succeeds or fails. Never called if the transport closes first.
 * @param newReader creates a reader for the reply. Omit it to finish as soon as the message is sent.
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
 * Sends a `user` message over TCP and reads the reply.
 * @param message see {@linkcode encodeUserFrame}. The reply has the same format.
 * @param done see {@linkcode sendUserRequest}. `reply` is undefined if the request failed or no valid reply arrived.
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
