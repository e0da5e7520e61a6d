/** Serves TCP requests from other members. Each stream carries one request and at most one reply. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { type TransportError, WireError } from "../../base/errors.ts";
import { type ExchangeStream, type LateReply, LogLevel } from "../../base/ports.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import { isForOldAddress } from "../detector/ping_responder.ts";
import type { IdleStreams } from "../detector/idle_streams.ts";
import {
  ANSWER_BYTES_MAX,
  ASK_BYTES_MAX,
  createPing,
  decodePing,
  decodeUserStream,
  encodeAck,
  MessageType,
  type Ping,
} from "../messages/messages.ts";
import type { PushPull } from "../push_pull/push_pull.ts";
import {
  type StreamFrames,
  StreamUnwrapError,
  WrongKeyError,
  WrongLabelError,
} from "../network/stream_frames.ts";
import { encodeUserFrame } from "../network/user_stream.ts";

/** Log prefixes for failed requests, keyed by message type. */
const FAILURES: ReadonlyMap<number, string> = new Map([
  [MessageType.ping, "Failed to decode ping: "],
  [MessageType.pushPull, "Failed to read remote state: "],
  [MessageType.user, "Failed to receive user message: "],
]);

/**
 * Limits how often other agents can fetch this agent's diagnostic report (lib/report/report.ts). Requests over the
 * limit get an empty report, and can be retried later.
 */
const REPORTS_BURST = 20;
const REPORTS_PER_SECOND = 10;

/** Serves TCP requests from other members. A malformed request is counted and logged, and its stream is closed. */
export class StreamServer {
  readonly #engine: MemberlistEngine;
  readonly #frames: StreamFrames;
  readonly #pushPull: PushPull;
  readonly #idleStreams: IdleStreams;
  readonly #writer = new MsgpackWriter();
  readonly #ping = createPing();
  readonly #reports: TokenBucket;

  constructor(engine: MemberlistEngine, frames: StreamFrames, pushPull: PushPull, idleStreams: IdleStreams) {
    this.#engine = engine;
    this.#frames = frames;
    this.#pushPull = pushPull;
    this.#idleStreams = idleStreams;
    this.#reports = new TokenBucket(REPORTS_BURST, REPORTS_PER_SECOND, engine.clock.nowMs());
  }

  /**
   * Handles one TCP request.
   * @param request must not be modified after the call, because a push/pull may still be reading it in the background.
   * @returns the reply, or null to close the stream without a reply.
   */
  onExchange(from: Address, request: Uint8Array, stream: ExchangeStream): Uint8Array | LateReply | null {
    const { counters, metrics, peerLog } = this.#engine;
    metrics.counter("memberlist.tcp.accept", 1);
    peerLog.log(LogLevel.debug, `memberlist: Stream connection from=${from}`);
    let what = "failed to receive: ";
    try {
      const message = this.#frames.decode(request, "request", from);
      what = FAILURES.get(message[0]!) ?? "";
      const reply = this.#dispatch(from, message, stream);
      counters.streamsServed++;
      if (reply === null || !("create" in reply)) return this.#countSent(reply);
      return { ...reply, create: (done) => reply.create((bytes) => done(this.#countSent(bytes))) };
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      if (error instanceof WrongKeyError) counters.undecryptable++;
      if (error instanceof WrongLabelError) counters.labelMismatches++;
      this.#onFailed(from, what + error.message);
      // Like HashiCorp's agents, send an `err` reply only for errors in the outer layers, such as failed decryption.
      return error instanceof StreamUnwrapError ? this.#frames.encodeErr(error.message) : null;
    }
  }

  /** Called when a stream closes before the whole request has arrived. */
  onExchangeFailed(from: Address, received: number, error: TransportError): void {
    this.#engine.metrics.counter("memberlist.tcp.accept", 1);
    // Ignore streams without data. Monitoring tools open and close connections to check the port.
    if (received > 0) this.#onFailed(from, `failed to receive: ${error.message}`);
  }

  /**
   * Passes a request to the handler for its type.
   * @throws {WireError} when the message is malformed or is not a request.
   */
  #dispatch(from: Address, message: Uint8Array, stream: ExchangeStream): Uint8Array | LateReply | null {
    switch (message[0]) {
      case MessageType.ping:
        return this.#onPing(from, message, stream);
      case MessageType.pushPull:
        return this.#pushPull.serve(from, message);
      case MessageType.user:
        return this.#onUser(decodeUserStream(message));
      default:
        throw new WireError(`Received invalid msgType (${message[0]})`);
    }
  }

  #countSent(reply: Uint8Array | null): Uint8Array | null {
    if (reply !== null) this.#engine.metrics.counter("memberlist.tcp.sent", reply.length);
    return reply;
  }

  #onUser(message: Uint8Array): Uint8Array | null {
    const { router } = this.#engine.delegate;
    if (router.onRequest === undefined) router.onMessage(message);
    const reply = router.onRequest?.(message) ?? null;
    return reply === null ? null : encodeUserFrame(this.#frames, reply, "reply");
  }

  #onPing(from: Address, message: Uint8Array, stream: ExchangeStream): Uint8Array | null {
    const { local, counters, peerLog } = this.#engine;
    const ping = this.#ping;
    decodePing(message, 1, message.length, ping);
    if (ping.node !== "" && ping.node !== local.name) {
      counters.strayPings++;
      peerLog.log(LogLevel.warn, `memberlist: Got ping for unexpected node ${ping.node} from=${from}`);
      return null;
    }
    if (isForOldAddress(ping, local)) return null;
    this.#writer.reset();
    const isKeptOpen = ping.hold && this.#idleStreams.accept(ping.sourceNode, stream);
    encodeAck(this.#writer, ping.seqNo, null, isKeptOpen, this.#reportFor(ping));
    return this.#frames.encode(this.#writer.view(), "reply");
  }

  /**
   * Gets the diagnostic report that a ping asks for.
   * @returns null if there is no report to send, or an empty array if the rate limit was reached.
   */
  #reportFor({ ask }: Readonly<Ping>): Uint8Array | null {
    if (ask.length === 0) return null;
    const { clock, counters, onReportRequest } = this.#engine;
    if (ask.length > ASK_BYTES_MAX || !this.#reports.has(clock.nowMs())) {
      counters.overLimit++;
      return ask.length > ASK_BYTES_MAX ? null : NO_BYTES;
    }
    this.#reports.take(1);
    const report = onReportRequest?.(ask) ?? null;
    return report !== null && report.length <= ANSWER_BYTES_MAX ? report : null;
  }

  #onFailed(from: Address, text: string): void {
    const { counters, peerLog } = this.#engine;
    counters.streamsFailed++;
    peerLog.log(LogLevel.error, `memberlist: ${text} from=${from}`);
  }
}
