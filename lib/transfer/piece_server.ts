/** Serves pieces of files to the members that are downloading them. */
import type { Address } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { WireError } from "../base/errors.ts";
import type { FrameReader, LateReply } from "../base/ports.ts";
import { TokenBucket } from "../base/token_bucket.ts";
import { FileFrameReader } from "./frames.ts";
import { freeBuffer } from "./free_buffer.ts";
import {
  decodeMessage,
  encodeMessage,
  indexesIn,
  LIST_INDEX,
  NO_PIECE_INDEX,
  PIECE_REPLY,
  PIECE_REQUEST,
  type PieceReply,
  type PieceRequest,
  REQUEST_BYTES_MAX,
} from "./messages.ts";
import type { FileRequestSink } from "./shared_port.ts";
import type { StoredSet } from "./stored_set.ts";
import { freeSlots, OVERDUE_MS, STREAMS_MAX } from "./stream_slots.ts";
import { EXCHANGE_MS, type TransferContext } from "./transfer_context.ts";

/** Requests beyond this rate limit get no reply. Each request takes about 0.3 ms on the main thread. */
const REQUESTS_BURST = 2_000;
const REQUESTS_PER_SECOND = 1_000;
/** Maximum number of requests waiting for decryption or disk I/O. */
const ANSWERING_MAX = 256;

/** A piece verified this recently is not hashed again before it is sent. The receiver verifies it anyway. */
const VERIFIED_MS = 30_000;

type Content = Omit<PieceReply, "peers">;
const NO_CONTENT: Content = { index: NO_PIECE_INDEX, content: NO_BYTES, isBusy: false, obeysWindow: true };

/** The state of one request, until its reply is delivered or its connection closes. */
interface Exchange {
  isOver: boolean;
  windowBytes: number;
  reply?: Uint8Array;
}

export class PieceServer implements FileRequestSink {
  readonly #context: TransferContext;
  readonly #findSet: (digest: string) => StoredSet | undefined;
  readonly #requests: TokenBucket;
  /** The start time of each exchange that is sending content. Bounded by {@linkcode freeSlots}. */
  readonly #sending = new Map<Exchange, number>();
  #answering = 0;

  constructor(context: TransferContext, findSet: (digest: string) => StoredSet | undefined) {
    this.#context = context;
    this.#findSet = findSet;
    this.#requests = new TokenBucket(REQUESTS_BURST, REQUESTS_PER_SECOND, context.clock.nowMs());
  }

  newFrameReader(): FrameReader {
    return new FileFrameReader(REQUEST_BYTES_MAX);
  }

  onRequest(from: Address, frame: Uint8Array): LateReply | null {
    if (!this.#requests.has(this.#context.clock.nowMs()) || this.#answering >= ANSWERING_MAX) {
      this.#context.reporter.count("refusedRequests");
      return null;
    }
    this.#requests.take(1);
    const exchange: Exchange = { isOver: false, windowBytes: 0 };
    return {
      timeoutMs: EXCHANGE_MS,
      create: (done) =>
        void this.#answer(from, frame, exchange).then((reply) => done(reply, exchange.windowBytes)),
      onEnd: () => this.#onEnd(exchange),
    };
  }

  #onEnd(exchange: Exchange): void {
    exchange.isOver = true;
    this.#sending.delete(exchange);
    if (exchange.reply !== undefined) freeBuffer(exchange.reply);
  }

  /** Never rejects. */
  async #answer(from: Address, frame: Uint8Array, exchange: Exchange): Promise<Uint8Array | null> {
    const { codec, members, reporter } = this.#context;
    this.#answering++;
    try {
      const request = decodeMessage(PIECE_REQUEST, await codec.decode(frame));
      if (request.to !== members.self) return null;
      exchange.windowBytes = request.windowBytes;
      const reply = await this.#replyTo(request, exchange);
      reporter.count("sentBytes", reply.content.length);
      const message = encodeMessage(PIECE_REPLY, reply, reply.content.length);
      freeBuffer(reply.content);
      exchange.reply = await codec.encode(message);
      return exchange.reply;
    } catch (error) {
      if (error instanceof WireError) reporter.count("refusedRequests");
      reporter.warn(`Cannot answer a request for files: ${errorText(error)} from=${from}`);
      return null;
    } finally {
      this.#answering--;
    }
  }

  async #replyTo(request: PieceRequest, exchange: Exchange): Promise<PieceReply> {
    const { clock, members } = this.#context;
    const stored = this.#findSet(request.digest);
    if (stored === undefined) return { ...NO_CONTENT, peers: [] };
    await stored.load();
    const isMember = members.addressOf(request.from) !== undefined;
    const peers = stored.peers.sample(request.from);
    if (isMember) stored.peers.add(request.from, clock.nowMs());
    const content = await this.#contentFor(request, stored, exchange);
    if (content.index === NO_PIECE_INDEX) this.#sending.delete(exchange);
    if (content.index >= 0 && isMember) stored.peers.onPieceSent(request.from);
    return { ...content, peers };
  }

  async #contentFor(
    { wanted, isIsolated }: PieceRequest,
    stored: StoredSet,
    exchange: Exchange,
  ): Promise<Content> {
    const { clock, store } = this.#context;
    const isForList = wanted.length === 0;
    const candidates = stored.firstPresent(indexesIn(wanted));
    const hasContent = isForList ? stored.list !== undefined : candidates.length > 0;
    if (!hasContent) return NO_CONTENT;
    if (!this.#takeSlot(exchange)) return { ...NO_CONTENT, isBusy: true };
    if (isForList) return contentOf(LIST_INDEX, await stored.readList());
    const index = stored.picker.pick(candidates, stored.isOrigin && !isIsolated, clock.nowMs());
    if (index === undefined) return NO_CONTENT;
    const { hash, bytes } = stored.pieces[index]!;
    return contentOf(index, await store.read(hash, bytes, VERIFIED_MS));
  }

  /** @returns false if too many replies with content are in flight. */
  #takeSlot(exchange: Exchange): boolean {
    const nowMs = this.#context.clock.nowMs();
    const overdue = [...this.#sending.values()].filter((startMs) => nowMs - startMs >= OVERDUE_MS);
    if (exchange.isOver || freeSlots(STREAMS_MAX, this.#sending.size, overdue.length) <= 0) return false;
    this.#sending.set(exchange, nowMs);
    return true;
  }
}

function contentOf(index: number, content: Uint8Array | undefined): Content {
  return content === undefined ? NO_CONTENT : { ...NO_CONTENT, index, content };
}
