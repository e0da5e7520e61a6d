/**
 * Sends a ping over TCP and waits for the ack. TCP pings serve as a fallback for probes when UDP is blocked, and are
 * also used to open idle streams (idle_streams.ts). See protocol.md B, C.10.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { TransportError, WireError } from "../../base/errors.ts";
import type { ExchangeSink, ExchangeStream } from "../../base/ports.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { Network } from "../network/network.ts";
import { type Ack, createAck, decodeAck, encodePing, MessageType, pingFrom } from "../messages/messages.ts";
import type { NodeState } from "../state/node_state.ts";
import { decodeErr } from "../messages/envelope_messages.ts";

/**
 * The maximum length of an error message from a peer. Longer messages are truncated, because errors are stored for each
 * member and included in reports.
 */
const ERROR_CHARS_MAX = 100;

// Only one ping is encoded at a time, so all pings can share the writer.
const writer = new MsgpackWriter(128);

export interface StreamPingOptions {
  /** The total time allowed for connecting and receiving the ack. */
  readonly timeoutMs: number;
  /** The sequence number of the ping and its ack. @default {0} */
  readonly seqNo?: number;
  /** If true, the other end is asked to keep the connection open. @default {false} */
  readonly hold?: boolean;
  /** A request for a diagnostic report. See {@linkcode Ping.ask}. @default {none} */
  readonly ask?: Uint8Array;
  /**
   * If true, the node answers only if the ping was sent to its advertised address. See {@linkcode Ping.at}.
   * @default {false}
   */
  readonly isAtAddress?: boolean;
}

/** The node to ping. If the name is empty, any agent at the address will answer. */
export type PingTarget = Readonly<Pick<NodeState, "name" | "address">>;

/**
 * Called once when a TCP ping finishes, unless the transport closes first. `error` is undefined on success.
 * @param stream the connection, if the peer agreed to keep it open. To keep using the connection, call
 *   `stream.keepOpen` before the callback returns.
 * @param answer the peer's diagnostic report, if it sent one. Valid only until the callback returns.
 */
export type StreamPingEnd = (
  error?: TransportError | WireError,
  stream?: ExchangeStream,
  answer?: Uint8Array,
) => void;

/** A TCP ping in progress. */
export interface StreamPing extends ExchangeSink {
  /** Whether the other end has accepted the connection. */
  isAccepted: boolean;
}

export function pingOverTcp(
  { engine, frames }: Network,
  node: PingTarget,
  { timeoutMs, seqNo = 0, hold = false, ask = NO_BYTES, isAtAddress = false }: StreamPingOptions,
  onEnd: StreamPingEnd,
): StreamPing {
  const at = isAtAddress ? String(node.address) : "";
  encodePing(writer.reset(), { ...pingFrom(engine.local, seqNo, node.name), hold, ask, at });
  const request = frames.encode(writer.view(), "request");
  const streamPing: StreamPing = {
    isAccepted: false,
    newFrameReader() {
      streamPing.isAccepted = true;
      engine.metrics.counter("memberlist.tcp.sent", request.length);
      return frames.newFrameReader("reply");
    },
    onReply(reply, stream) {
      let error;
      let ack: Ack | undefined;
      try {
        if (reply === null) error = new TransportError("closed", "EOF");
        else ack = readAck(frames.decode(reply, "reply", node.address), seqNo);
      } catch (fault) {
        if (!(fault instanceof WireError)) throw fault;
        error = fault;
      }
      onEnd(error, ack?.hold === true ? stream : undefined, ack?.answer ?? undefined);
    },
    onError: onEnd,
  };
  engine.transport.openExchange(node.address, request, timeoutMs, streamPing);
  return streamPing;
}

/** Decodes an ack. @throws {WireError} when the message is not an ack or its sequence number is not `seqNo`. */
function readAck(message: Uint8Array, seqNo: number): Ack {
  if (message[0] === MessageType.err) {
    throw new WireError(`remote error: ${decodeErr(message, 1, message.length).slice(0, ERROR_CHARS_MAX)}`);
  }
  if (message[0] !== MessageType.ack) throw new WireError(`Unexpected msgType (${message[0]}) from ping`);
  const ack = createAck();
  decodeAck(message, 1, message.length, ack);
  if (ack.seqNo !== seqNo) {
    throw new WireError(`Sequence number from ack (${ack.seqNo}) doesn't match ping (${seqNo})`);
  }
  return ack;
}
