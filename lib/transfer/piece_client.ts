/** Sends the requests for a download and enforces their timeouts. Connections are reused where possible. */
import type { Channel } from "../platform/platform.ts";
import { ChannelPool } from "./channel_pool.ts";
import {
  bitmapOf,
  decodeMessage,
  encodeMessage,
  PIECE_REPLY,
  PIECE_REQUEST,
  type PieceReply,
} from "./messages.ts";
import type { ReceiveWindow } from "./receive_window.ts";
import type { OpenRequest, PlannedRequest } from "./request_scheduler.ts";
import { OVERDUE_MS } from "./stream_slots.ts";
import { EXCHANGE_MS, type TransferContext } from "./transfer_context.ts";

/** If a probe is unanswered for this long, the download leaves it open and moves on. */
export const PROBE_WAIT_MS = 100;
/** A request fails if no data arrives for this long. Pieces get more time, because a timeout discards partial data. */
const SILENCE_MS_MAX = { probe: 5_000, list: 20_000, piece: 20_000 };
/** A piece that is still arriving becomes overdue only after taking this many times as long as the fastest piece. */
const OVERDUE_FACTOR = 4;

export interface PendingRequest extends OpenRequest {
  readonly startMs: number;
  isOverdue: boolean;
}

/** A request whose reply has not arrived yet. */
interface Exchange {
  readonly channel: Channel;
  heardAtMs: number;
}

export class PieceClient {
  readonly #context: TransferContext;
  readonly #digest: string;
  readonly #window: ReceiveWindow;
  readonly #channels: ChannelPool;
  readonly #exchanges = new Map<PendingRequest, Exchange>();
  #fastestPieceMs = Infinity;
  #isClosed = false;

  constructor(context: TransferContext, digest: string, window: ReceiveWindow) {
    this.#context = context;
    this.#digest = digest;
    this.#window = window;
    this.#channels = new ChannelPool(context.transport);
  }

  /** The peer must be alive. @throws {Error} if no valid reply arrives. */
  async send(request: PendingRequest, isIsolated: boolean): Promise<PieceReply> {
    const { clock, members } = this.#context;
    const { peer, startMs } = request;
    const channel = this.#channels.acquire(members.addressOf(peer.name)!);
    const exchange = { channel, heardAtMs: startMs };
    this.#exchanges.set(request, exchange);
    try {
      const reply = await this.#exchange(request, exchange, isIsolated);
      peer.onReply(reply.obeysWindow, clock.nowMs() - startMs);
      if (this.#isClosed) channel.close();
      else this.#channels.release(channel);
      return reply;
    } catch (error) {
      channel.close();
      peer.hasConnected ||= channel.hasConnected;
      throw error;
    } finally {
      this.#exchanges.delete(request);
    }
  }

  /** Call this for each full-size piece received. */
  onFullPiece(durationMs: number): void {
    this.#fastestPieceMs = Math.min(this.#fastestPieceMs, durationMs);
  }

  /** Marks overdue requests, and aborts requests that have timed out. Call this several times per second. */
  checkTimes(nowMs: number): void {
    const pieceMsMax = Math.max(OVERDUE_MS, OVERDUE_FACTOR * this.#fastestPieceMs);
    for (const [request, { channel, heardAtMs }] of this.#exchanges) {
      const ageMs = nowMs - request.startMs;
      const silentMs = nowMs - heardAtMs;
      request.isOverdue = request.kind === "probe"
        ? ageMs >= PROBE_WAIT_MS
        : silentMs >= OVERDUE_MS || ageMs >= pieceMsMax;
      if (silentMs >= SILENCE_MS_MAX[request.kind] || ageMs >= EXCHANGE_MS) channel.close();
    }
  }

  /** Aborts all pending requests. */
  close(): void {
    this.#isClosed = true;
    for (const { channel } of this.#exchanges.values()) channel.close();
    this.#channels.close();
  }

  async #exchange(request: PlannedRequest, exchange: Exchange, isIsolated: boolean): Promise<PieceReply> {
    const { clock, codec, members } = this.#context;
    const { kind, peer } = request;
    const windowBytes = peer.obeysWindow ? this.#windowFor(request) : 0;
    const wanted = kind === "list" ? new Uint8Array(0) : bitmapOf(request.wanted);
    const message = {
      to: peer.name,
      from: members.self,
      digest: this.#digest,
      wanted,
      isIsolated,
      windowBytes,
    };
    const onBytes = (count: number) => {
      exchange.heardAtMs = clock.nowMs();
      this.#window.onBytes(count, exchange.heardAtMs);
      return this.#windowFor(request);
    };
    const frame = await codec.encode(encodeMessage(PIECE_REQUEST, message));
    const reply = await exchange.channel.exchange(frame, { windowBytes, onBytes });
    return decodeMessage(PIECE_REPLY, await codec.decode(reply));
  }

  #windowFor({ peer }: PlannedRequest): number {
    const streams = [...this.#exchanges.keys()].filter(({ isOverdue }) => !isOverdue).length;
    return this.#window.bytesPerStream(streams, peer.roundTripMs, this.#context.clock.nowMs());
  }
}
