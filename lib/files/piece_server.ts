/** Answers the requests of other members for pieces. */
import type { Address } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { WireError } from "../base/errors.ts";
import type { FrameReader, LateReply } from "../base/ports.ts";
import { TokenBucket } from "../base/token_bucket.ts";
import { choosePiece, freePlaces } from "./choice.ts";
import { discard } from "./discard.ts";
import { FileFrameReader } from "./frames.ts";
import type { HeldSet } from "./held_set.ts";
import {
  decodeMessage,
  encodeMessage,
  hasBit,
  NOTHING,
  PIECE_REPLY,
  PIECE_REQUEST,
  type PieceReply,
  type PieceRequest,
  REQUEST_BYTES_MAX,
  THE_LIST,
} from "./messages.ts";
import { EXCHANGE_MS, type TransferParts } from "./parts.ts";
import type { FileSink } from "./shared_port.ts";

/** Further requests are closed unread. A request takes the main thread about 0.3 ms. */
const REQUESTS_BURST = 2_000;
const REQUESTS_PER_SECOND = 1_000;
/** The maximum number of requests that wait for their decryption, or for the disk. */
const ANSWERING_MAX = 256;

/** A piece that was verified within this time is passed on unhashed, which saves a quarter of the processor time. */
const TRUST_MS = 30_000;

type Content = Pick<PieceReply, "index" | "content">;
const NO_CONTENT: Content = { index: NOTHING, content: NO_BYTES };

/** One request, until its stream has ended. */
interface Exchange {
  /** When it began to send content. */
  atMs: number;
  isOver: boolean;
  reply?: Uint8Array;
}

export class PieceServer implements FileSink {
  readonly #parts: TransferParts;
  readonly #find: (digest: string) => HeldSet | undefined;
  readonly #requests: TokenBucket;
  /** The exchanges with content. {@linkcode freePlaces} bounds them. */
  readonly #sending = new Set<Exchange>();
  #answering = 0;

  constructor(parts: TransferParts, find: (digest: string) => HeldSet | undefined) {
    this.#parts = parts;
    this.#find = find;
    this.#requests = new TokenBucket(REQUESTS_BURST, REQUESTS_PER_SECOND, parts.clock.nowMs());
  }

  newFrameReader(): FrameReader {
    return new FileFrameReader(REQUEST_BYTES_MAX);
  }

  onRequest(from: Address, frame: Uint8Array): LateReply | null {
    if (!this.#requests.has(this.#parts.clock.nowMs()) || this.#answering >= ANSWERING_MAX) {
      this.#parts.count("refusedRequests", 1);
      return null;
    }
    this.#requests.take(1);
    const exchange: Exchange = { atMs: 0, isOver: false };
    return {
      timeoutMs: EXCHANGE_MS,
      create: (done) => void this.#answer(from, frame, exchange).then(done),
      onEnd: () => {
        exchange.isOver = true;
        this.#sending.delete(exchange);
        if (exchange.reply !== undefined) discard(exchange.reply);
      },
    };
  }

  /** Never rejects. */
  async #answer(from: Address, frame: Uint8Array, exchange: Exchange): Promise<Uint8Array | null> {
    const { frames, self, count, warn } = this.#parts;
    this.#answering++;
    try {
      const request = decodeMessage(PIECE_REQUEST, await frames.decode(frame));
      if (request.to !== self) return null;
      const reply = await this.#replyTo(request, exchange);
      count("sentBytes", reply.content.length);
      const message = encodeMessage(PIECE_REPLY, reply, reply.content.length);
      discard(reply.content);
      exchange.reply = await frames.encode(message);
      return exchange.reply;
    } catch (error) {
      if (error instanceof WireError) count("refusedRequests", 1);
      warn(`No answer to a request for files: ${errorText(error)} from=${from}`);
      return null;
    } finally {
      this.#answering--;
    }
  }

  async #replyTo({ from, digest, wanted }: PieceRequest, exchange: Exchange): Promise<PieceReply> {
    const { clock, addressOf } = this.#parts;
    const held = this.#find(digest);
    if (held === undefined) return { ...NO_CONTENT, peers: [] };
    await held.load();
    const peers = held.peers.sample(from);
    if (addressOf(from) !== undefined) held.peers.add(from, clock.nowMs());
    if (exchange.isOver || freePlaces([...this.#sending], clock.nowMs()) <= 0) {
      return { ...NO_CONTENT, peers };
    }
    exchange.atMs = clock.nowMs();
    this.#sending.add(exchange);
    const content = wanted.length === 0 ? await this.#readList(held) : await this.#readPiece(held, wanted);
    if (content === NO_CONTENT) this.#sending.delete(exchange);
    if (content.index >= 0 && addressOf(from) !== undefined) held.peers.onSupplied(from);
    return { ...content, peers };
  }

  async #readList(held: HeldSet): Promise<Content> {
    const content = await held.readList();
    return content === undefined ? NO_CONTENT : { index: THE_LIST, content };
  }

  async #readPiece(held: HeldSet, wanted: Uint8Array): Promise<Content> {
    const { clock, random, store } = this.#parts;
    const { sent, isOrigin } = held;
    const nowMs = clock.nowMs();
    const candidates = held.indexes((index, isPresent) => isPresent && hasBit(wanted, index));
    const index = choosePiece({ candidates, sent, isOrigin, nowMs }, random);
    if (index === undefined) return NO_CONTENT;
    sent.set(index, { count: (sent.get(index)?.count ?? 0) + 1, atMs: nowMs });
    const { hash, bytes } = held.pieces[index]!;
    const content = await store.read(hash, bytes, TRUST_MS);
    return content === undefined ? NO_CONTENT : { index, content };
  }
}
