/** Simulates a TCP exchange: one request, followed by at most one reply. */
import { TransportError } from "../base/errors.ts";
import type { ExchangeSink, FrameReader, LateReply, TransportSink } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { StreamShare } from "../base/transport_limits.ts";
import type { Listener, SimHost } from "./sim_host.ts";
import { SimStreamEnd } from "./sim_idle_stream.ts";
import { SimSegment, type StreamWorld } from "./sim_segment.ts";
import type { TraceHash } from "./trace_hash.ts";

const SYN_RESEND_MS = 1000;
const DATA_RESEND_MS = 200;

/**
 * The state of an exchange. Most states are named after the TCP segment in flight. `reset`: the connection is refused.
 * `stalled`: the peer waits for the rest of a request.
 */
type Leg = "syn" | "synAck" | "reset" | "request" | "stalled" | "fin" | "reply" | "abort" | "done";

/**
 * The states of an exchange, and the states that can follow. The opener is the node that sends the request.
 *
 * | state                    | next state | condition                                              |
 * | ------------------------ | ---------- | ------------------------------------------------------ |
 * | syn                      | synAck     | a socket listens at the peer                           |
 * | syn                      | reset      | no socket listens, or a fault refuses connections      |
 * | synAck                   | request    | the opener still waits                                 |
 * | synAck                   | done       | the opener's timeout has passed, or its process ended  |
 * | request                  | reply      | the opener expects a reply                             |
 * | request                  | done       | the opener expects no reply                            |
 * | request                  | stalled    | a part of the request is missing                       |
 * | request                  | abort      | the connection breaks, or the peer refuses or is dead  |
 * | stalled                  | fin        | the opener's timeout has passed                        |
 * | reset, reply, fin, abort | done       |                                                        |
 *
 * A lost segment is sent again until the opener's timeout. A segment to a blocked process waits until the process runs
 * again. After the timeout, the opener gets an error, but the peer still handles a request that is on its way.
 */
export class SimExchange {
  readonly #world: StreamWorld;
  readonly #opener: Listener;
  /** Counts this exchange toward the opener's stream limits. */
  readonly #share: StreamShare;
  readonly #openerHost: SimHost;
  readonly #peerHost: SimHost;
  readonly #sink: ExchangeSink;
  readonly #deadlineMs: number;
  readonly #segment: SimSegment;
  readonly #deadline: Timer;
  readonly #breaks: "no" | "request" | "reply";
  readonly #breakAt: number;
  #leg: Leg = "syn";
  #peer: Listener | undefined = undefined;
  #openerDone = false;
  #hasConnected = false;
  #reader: FrameReader | null = null;
  #request: Uint8Array;
  #reply: Uint8Array | null = null;
  #late: LateReply | undefined = undefined;
  /** The opener's side of the connection. Undefined until the peer has received the request. */
  #stream: SimStreamEnd | undefined = undefined;

  constructor(
    world: StreamWorld,
    ends: { opener: Listener; share: StreamShare; from: SimHost; to: SimHost },
    request: Uint8Array,
    timeoutMs: number,
    sink: ExchangeSink,
  ) {
    this.#world = world;
    this.#opener = ends.opener;
    this.#share = ends.share;
    this.#openerHost = ends.from;
    this.#peerHost = ends.to;
    this.#sink = sink;
    this.#request = request;
    this.#deadlineMs = world.clock.nowMs() + timeoutMs;
    this.#segment = new SimSegment(world, () => this.#onArrival(), () => this.#onGivenUp());
    this.#deadline = new Timer(() => this.#onDeadline());
    const fate = world.dice.breakFate(world.faults.conditions(ends.from.index, ends.to.index).breakRatio);
    this.#breaks = fate.where;
    this.#breakAt = fate.at;
    ends.opener.process.arm(this.#deadline, timeoutMs);
    this.#transmit("syn", SYN_RESEND_MS);
  }

  /** Ends the exchange for the opener without notifying its sink. */
  abandon(): void {
    if (this.#leg === "stalled") this.#transmit("fin", DATA_RESEND_MS);
    this.#endOpener(() => {});
  }

  #transmit(leg: Leg, resendMs: number): void {
    this.#leg = leg;
    const toPeer = leg === "syn" || leg === "request" || leg === "fin";
    this.#segment.send({
      from: toPeer ? this.#openerHost : this.#peerHost,
      to: toPeer ? this.#peerHost : this.#openerHost,
      // If `sender` is set, the segment waits while the process `sender` is muted. The request does not need this: a
      // muted opener does not receive the answer to its SYN, so it does not send the request yet.
      sender: leg === "syn" ? this.#opener.process : undefined,
      // The peer's operating system handles the first segment, even if the peer's process is blocked.
      handler: leg === "syn" ? undefined : toPeer ? this.#peer?.process : this.#opener.process,
      isHandshake: leg === "syn",
      bytes: (leg === "request" ? this.#request : leg === "reply" ? this.#reply : null)?.length,
      giveUpAtMs: this.#deadlineMs,
    }, resendMs);
  }

  #onGivenUp(): void {
    if (this.#leg === "request") this.#failAtPeer(0, "timeout");
    this.#finish();
  }

  #onArrival(): void {
    if (this.#world.trace !== undefined) this.#traceLeg(this.#world.trace);
    switch (this.#leg) {
      case "syn":
        return this.#onSyn();
      case "synAck":
        return this.#onSynAck();
      case "reset":
        this.#world.counters.exchangesRefused++;
        return this.#failAtOpener(refused(this.#peerHost));
      case "request":
        return this.#onRequest();
      case "reply":
        return this.#onReply();
      case "abort":
        this.#world.counters.exchangesBroken++;
        return this.#failAtOpener(broken(this.#openerHost, this.#peerHost));
      case "fin":
        this.#failAtPeer(this.#request.length, "closed");
        return this.#finish();
      case "stalled":
      case "done":
    }
  }

  #onSyn(): void {
    const isRefused = this.#world.faults.isRefused(this.#openerHost.index, this.#peerHost.index);
    this.#peer = isRefused ? undefined : this.#peerHost.receiver;
    this.#transmit(this.#peer === undefined ? "reset" : "synAck", SYN_RESEND_MS);
  }

  #onSynAck(): void {
    if (this.#openerDone || !this.#openerAlive()) {
      this.#failAtPeer(0, "closed");
      return this.#finish();
    }
    this.#hasConnected = true;
    this.#share.endWrite();
    this.#reader = this.#sink.newFrameReader();
    this.#world.counters.exchangeBytesSent += this.#request.length;
    this.#transmit("request", DATA_RESEND_MS);
    if (this.#reader === null) this.#endOpener(() => this.#sink.onReply(null));
  }

  #onRequest(): void {
    const sink = this.#peer!.sink;
    if (sink === undefined || !this.#peer!.process.alive) return this.#abort();
    const { dice } = this.#world;
    const broken = this.#breaks === "request";
    const length = broken ? Math.floor(this.#breakAt * this.#request.length) : this.#request.length;
    const reader = sink.newFrameReader(this.#openerHost.address);
    if (reader === null) return this.#abort();
    const found = dice.scanInChunks(reader, this.#request, length);
    if (found === undefined) return this.#onIncompleteRequest(length, broken);
    const answer = this.#serve(sink, found.slice());
    dice.release();
    if (answer === null || !("create" in answer)) return this.#sendReply(answer);
    this.#late = answer;
    answer.create((reply) => this.#peer!.process.alive ? this.#sendReply(reply) : this.#abort());
  }

  #sendReply(reply: Uint8Array | null): void {
    this.#reply = reply;
    if (this.#reader === null) return this.#finish();
    this.#world.counters.exchangeBytesSent += reply?.length ?? 0;
    this.#transmit("reply", DATA_RESEND_MS);
  }

  #serve(sink: TransportSink, request: Uint8Array): Uint8Array | LateReply | null {
    const hosts = [this.#openerHost, this.#peerHost] as const;
    const processes = [this.#opener.process, this.#peer!.process] as const;
    const [openerEnd, peerEnd] = SimStreamEnd.pair(this.#world, hosts, processes);
    this.#stream = openerEnd;
    const reply = sink.onExchange(this.#openerHost.address, request, peerEnd);
    peerEnd.release(true);
    return reply;
  }

  /**
   * Handles a request of which only the first `received` bytes arrived. If the connection is not broken and the opener
   * still waits for a reply, the connection stays open, and the peer waits for the rest.
   */
  #onIncompleteRequest(received: number, broken: boolean): void {
    if (!broken && this.#reader !== null && !this.#openerDone) {
      this.#leg = "stalled";
      return;
    }
    if (broken) this.#world.counters.exchangesTorn++;
    this.#failAtPeer(received, "closed");
    this.#abort();
  }

  #onReply(): void {
    if (this.#openerDone || !this.#openerAlive()) return this.#finish();
    const { counters, dice } = this.#world;
    const reply = this.#reply;
    if (reply === null) return this.#endOpener(() => this.#sink.onReply(null), true);
    const length = this.#breaks === "reply" ? Math.floor(this.#breakAt * reply.length) : reply.length;
    const found = dice.scanInChunks(this.#reader!, reply, length);
    if (found === undefined) {
      counters.exchangesBroken++;
      if (this.#breaks === "reply") counters.exchangesTorn++;
      return this.#failAtOpener(broken(this.#openerHost, this.#peerHost));
    }
    counters.exchangesReplied++;
    this.#endOpener(() => this.#sink.onReply(found.slice(), this.#stream), true);
    dice.release();
  }

  #onDeadline(): void {
    if (this.#openerDone) return;
    this.#world.counters.exchangesTimedOut++;
    const error = timedOut(this.#openerHost, this.#peerHost, !this.#hasConnected);
    if (this.#leg === "stalled") this.#transmit("fin", DATA_RESEND_MS);
    this.#endOpener(() => this.#sink.onError(error));
  }

  #abort(): void {
    this.#transmit("abort", DATA_RESEND_MS);
  }

  #failAtOpener(error: TransportError): void {
    this.#endOpener(() => this.#sink.onError(error), true);
  }

  /** Ends the exchange for the opener. Calls `report` if the opener still runs and has no result yet. */
  #endOpener(report: () => void, finished = false): void {
    const silent = this.#openerDone || !this.#openerAlive();
    this.#openerDone = true;
    this.#share.endWrite();
    this.#share.close();
    this.#opener.process.disarm(this.#deadline);
    if (!silent) report();
    if (finished) this.#finish();
  }

  #failAtPeer(received: number, kind: "timeout" | "closed"): void {
    const peer = this.#peer;
    if (peer === undefined || peer.sink === undefined || !peer.process.alive) return;
    const error = kind === "closed"
      ? closed(this.#peerHost, this.#openerHost)
      : timedOut(this.#peerHost, this.#openerHost, false);
    peer.sink.onExchangeFailed(this.#openerHost.address, received, error);
  }

  #openerAlive(): boolean {
    return this.#opener.process.alive && this.#opener.sink !== undefined;
  }

  #finish(): void {
    this.#leg = "done";
    this.#segment.cancel();
    this.#stream?.release();
    this.#late?.onEnd();
    this.#late = undefined;
  }

  #traceLeg(trace: TraceHash): void {
    trace.text(this.#leg);
    trace.arrival(this.#world.clock.nowMs(), this.#openerHost, this.#peerHost);
    if (this.#leg === "request") trace.bytes(this.#request);
    if (this.#leg === "reply" && this.#reply !== null) trace.bytes(this.#reply);
  }
}

function refused(to: SimHost): TransportError {
  return new TransportError("refused", `dial tcp ${to.address}: connect: connection refused`);
}

function broken(at: SimHost, far: SimHost): TransportError {
  return new TransportError("closed", `read tcp ${at.address}->${far.address}: connection reset by peer`);
}

function closed(at: SimHost, far: SimHost): TransportError {
  return new TransportError("closed", `read tcp ${at.address}->${far.address}: EOF`);
}

function timedOut(at: SimHost, far: SimHost, connecting: boolean): TransportError {
  const what = connecting ? `dial tcp ${far.address}` : `read tcp ${at.address}->${far.address}`;
  return new TransportError("timeout", `${what}: i/o timeout`);
}
