/** Fetches the missing pieces of one set. choice.ts decides whom it asks for what. */
import type { Address } from "../base/address.ts";
import { errorText } from "../base/error_text.ts";
import { Timer } from "../base/timer_heap.ts";
import { nextRequest, type OpenRequest, PATIENCE_MS } from "./choice.ts";
import { discard } from "./discard.ts";
import { totalBytes } from "./file_set.ts";
import { FileFrameReader } from "./frames.ts";
import type { HeldSet } from "./held_set.ts";
import {
  bitsOf,
  decodeMessage,
  encodeMessage,
  NOTHING,
  PIECE_REPLY,
  PIECE_REQUEST,
  type PieceReply,
  REPLY_BYTES_MAX,
  THE_LIST,
} from "./messages.ts";
import { EXCHANGE_MS, type TransferParts } from "./parts.ts";
import { NAMED_MAX } from "./peer_table.ts";

/** The pause after a reply without a piece. It grows with each such reply in a row. */
const PAUSE_MS_MIN = 40;
const PAUSE_MS_MAX = 500;
const PAUSE_GROWTH = 1.15;
/** A peer is not asked for this time after a failed exchange, or after a wrong piece. */
const SHUN_MS = 2_000;
/** The first peer that a reply names probably has a piece. So it is asked before those that had none within this time. */
const HEAD_START_MS = 1_000;
/** Without a piece for this time, it searches for further peers. The time doubles with each search. */
const SEARCH_MS_MIN = 2_000;
const SEARCH_MS_MAX = 16_000;

export class Download {
  /** Resolves with "" when the set is whole, and otherwise with the reason of the end. */
  readonly ended: Promise<string>;
  /** The time of the last piece, of the start, or of {@linkcode renew}. */
  progressAtMs: number;
  readonly #parts: TransferParts;
  readonly #held: HeldSet;
  readonly #search: () => Promise<readonly string[]>;
  readonly #open = new Set<OpenRequest>();
  readonly #timer = new Timer(() => this.#advance());
  readonly #resolve: (failure: string) => void;
  #misses = 0;
  #pausedUntilMs = -Infinity;
  #searchMs = SEARCH_MS_MIN;
  #searchAtMs: number;
  #isOver = false;

  /** @param search finds members that have the set. */
  constructor(parts: TransferParts, held: HeldSet, search: () => Promise<readonly string[]>) {
    const { promise, resolve } = Promise.withResolvers<string>();
    this.ended = promise;
    this.#resolve = resolve;
    this.#parts = parts;
    this.#held = held;
    this.#search = search;
    this.progressAtMs = parts.clock.nowMs();
    this.#searchAtMs = this.progressAtMs;
    void this.#step(() => this.#begin());
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Searches for peers now, and counts the time without a piece anew. */
  renew(): void {
    if (this.#isOver) return;
    this.#onProgress();
    if (this.#searchAtMs < Infinity) this.#searchAtMs = this.progressAtMs;
    this.#pausedUntilMs = -Infinity;
  }

  /** Idempotent. */
  end(failure: string): void {
    this.#isOver = true;
    this.#parts.clock.disarm(this.#timer);
    this.#resolve(failure);
  }

  async #begin(): Promise<void> {
    await this.#held.load();
    if (this.#held.list !== undefined && !this.#held.isWhole) await this.#checkRoom();
  }

  /** A set is of no use without room for a handler's copy. */
  #checkRoom(): Promise<void> {
    return this.#parts.store.checkRoom(2 * totalBytes(this.#held.set) - this.#held.presentBytes);
  }

  /** An error of `work` is one of this host, such as a full disk, and ends the download. */
  async #step(work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#advance();
    } catch (error) {
      // The user needs to know how much room the whole set needs, not the one piece.
      this.end(errorText(await this.#checkRoom().then(() => error, (lack) => lack)));
    }
  }

  #advance(): void {
    if (this.#isOver) return;
    const { clock, random, addressOf } = this.#parts;
    const { missing } = this.#held;
    if (missing?.length === 0) return this.end("");
    const nowMs = clock.nowMs();
    if (nowMs >= this.#searchAtMs) void this.#step(() => this.#findPeers());
    if (nowMs < this.#pausedUntilMs) return clock.arm(this.#timer, this.#pausedUntilMs - nowMs);
    const peers = this.#held.peers.all.filter(({ name }) => addressOf(name) !== undefined);
    for (;;) {
      const request = nextRequest({ peers, open: [...this.#open], missing, nowMs }, random);
      if (request === undefined) break;
      this.#open.add(request);
      void this.#step(() => this.#fetch(request).finally(() => this.#open.delete(request)));
    }
    clock.arm(this.#timer, PATIENCE_MS / 6);
  }

  async #findPeers(): Promise<void> {
    const { clock, addressOf } = this.#parts;
    this.#searchAtMs = Infinity;
    const names = await this.#search();
    for (const name of names) if (addressOf(name) !== undefined) this.#held.peers.note(name, -Infinity);
    this.#searchAtMs = clock.nowMs() + this.#searchMs;
    this.#searchMs = Math.min(SEARCH_MS_MAX, 2 * this.#searchMs);
  }

  async #fetch(request: OpenRequest): Promise<void> {
    const { clock, addressOf } = this.#parts;
    const { peers } = this.#held;
    const reply = await this.#ask(request).catch(() => undefined);
    if (this.#isOver) return;
    reply?.peers.slice(0, NAMED_MAX).forEach((name, index) => {
      if (addressOf(name) !== undefined) peers.add(name, clock.nowMs() - (index === 0 ? HEAD_START_MS : 0));
    });
    if (reply !== undefined && reply.index !== NOTHING && await this.#keep(request, reply)) {
      discard(reply.content);
      peers.note(request.peer, -Infinity);
      return this.#onProgress();
    }
    peers.note(request.peer, clock.nowMs() + (reply?.index === NOTHING ? 0 : SHUN_MS));
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * PAUSE_GROWTH ** this.#misses++);
    this.#pausedUntilMs = clock.nowMs() + pauseMs;
  }

  #onProgress(): void {
    this.progressAtMs = this.#parts.clock.nowMs();
    this.#misses = 0;
    this.#searchMs = SEARCH_MS_MIN;
    if (this.#searchAtMs < Infinity) this.#searchAtMs = this.progressAtMs + SEARCH_MS_MIN;
  }

  /** @returns false if the content is not what was asked for. */
  async #keep({ peer, wanted }: OpenRequest, { index, content }: PieceReply): Promise<boolean> {
    const { store, count, warn } = this.#parts;
    const held = this.#held;
    const isList = index === THE_LIST && wanted.length === 0;
    const piece = wanted.includes(index) ? held.pieces[index] : undefined;
    const hash = isList ? held.set.digest : piece?.bytes === content.length ? piece.hash : undefined;
    if (hash === undefined || await store.hashOf(content) !== hash) {
      count("rejectedPieces", 1);
      warn(`A piece of the files ${held.set.id} from ${peer} is damaged, and is fetched again`);
      return false;
    }
    count("receivedBytes", content.length);
    if (this.#isOver) return true;
    if (isList) {
      held.takeList(content);
      await this.#checkRoom();
    }
    if (!store.has(hash)) await store.write(hash, content);
    store.syncSoon(hash);
    return true;
  }

  /** Rejects without a valid reply. */
  async #ask({ peer, wanted }: OpenRequest): Promise<PieceReply> {
    const { frames, self, addressOf } = this.#parts;
    const { set: { digest }, pieces } = this.#held;
    const address = addressOf(peer)!;
    const bits = bitsOf(wanted, wanted.length === 0 ? 0 : pieces.length);
    const request = await frames.encode(
      encodeMessage(PIECE_REQUEST, { to: peer, from: self, digest, wanted: bits }),
    );
    return decodeMessage(PIECE_REPLY, await frames.decode(await this.#exchange(address, request)));
  }

  #exchange(to: Address, request: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) =>
      this.#parts.transport.openExchange(to, request, EXCHANGE_MS, {
        newFrameReader: () => new FileFrameReader(REPLY_BYTES_MAX),
        onReply: (reply) => reply === null ? reject(new Error("no reply")) : resolve(reply),
        onError: reject,
      })
    );
  }
}
