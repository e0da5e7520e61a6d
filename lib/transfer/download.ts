/**
 * Downloads a set of files, fetching only the pieces that are not already stored locally. request_scheduler.ts decides
 * which pieces to request from which peer.
 */
import { errorText } from "../base/error_text.ts";
import { Timer } from "../base/timer_heap.ts";
import { namesText, PIECE_BYTES, totalBytes } from "./file_set.ts";
import { freeBuffer } from "./free_buffer.ts";
import { LIST_INDEX, NO_PIECE_INDEX, type PieceReply } from "./messages.ts";
import type { Peer } from "./peer.ts";
import { NAMED_MAX } from "./peer_table.ts";
import { type PendingRequest, PieceClient, PROBE_WAIT_MS } from "./piece_client.ts";
import type { ReceiveWindow } from "./receive_window.ts";
import { nextRequest, type PlannedRequest } from "./request_scheduler.ts";
import type { StoredSet } from "./stored_set.ts";
import type { TransferContext } from "./transfer_context.ts";

const TICK_MS = 500;
/**
 * Exponential backoff for consecutive replies that contain no piece. Requests continue during the pause to any peer
 * that delivers a piece in less than `PAUSE_MS_MIN`.
 */
const PAUSE_MS_MIN = 40;
const PAUSE_MS_MAX = 500;
const PAUSE_GROWTH = 1.15;
/**
 * The first peer listed in a reply probably has a piece, so it is ranked ahead of peers that sent an empty reply within
 * this period.
 */
const HEAD_START_MS = 1_000;
/** If a piece takes this long, the download tries another peer in case it is faster. */
const SLOW_PIECE_MS = 1_000;
/** If no piece arrives for this long, the download searches for more holders. The time doubles with each search. */
const SEARCH_MS_MIN = 2_000;
const SEARCH_MS_MAX = 16_000;
/** The download fails if every holder has been tried for this long and none has accepted a connection. */
const UNREACHABLE_MS = 10_000;
/** A peer that does not answer a probe within this time is probably behind a firewall. */
const BLOCKED_MS = 1_000;

export class Download {
  /** Resolves to "" when the download is complete, or to the reason why it stopped. */
  readonly ended: Promise<string>;
  /** The last time the download started, was renewed, received a piece, or heard that a peer has one but is busy. */
  progressAtMs: number;
  readonly #context: TransferContext;
  readonly #stored: StoredSet;
  readonly #window: ReceiveWindow;
  readonly #copies: () => number;
  readonly #client: PieceClient;
  /** A request stays here until its piece is stored. */
  readonly #open = new Set<PendingRequest>();
  readonly #timer = new Timer(() => this.#advance());
  readonly #resolve: (failure: string) => void;
  #emptyReplies = 0;
  #pausedUntilMs = -Infinity;
  #slowPeer: Peer | undefined = undefined;
  #searchMs = SEARCH_MS_MIN;
  #searchAtMs: number;
  #isSearching = false;
  #isOver = false;

  /**
   * @param window shared by all of this member's downloads, because they share one network link.
   * @param copies returns how many copies the handlers need. If 0, the download ends as soon as it has the file list.
   */
  constructor(
    context: TransferContext,
    stored: StoredSet,
    window: ReceiveWindow,
    copies: () => number,
  ) {
    const { promise, resolve } = Promise.withResolvers<string>();
    this.ended = promise;
    this.#resolve = resolve;
    this.#context = context;
    this.#stored = stored;
    this.#window = window;
    this.#copies = copies;
    this.#client = new PieceClient(context, stored.set.digest, window);
    this.progressAtMs = context.clock.nowMs();
    this.#searchAtMs = this.progressAtMs;
    void this.#step(() => this.#begin());
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The name and last error of a holder to which requests are failing. */
  get holderError(): string | undefined {
    const failing = this.#livePeers.find(({ isHolder, failure }) => isHolder && failure !== undefined);
    return failing && `${failing.name}: ${failing.failure!.text}`;
  }

  /** Makes a search for holders due immediately, and resets the idle time. */
  renew(): void {
    if (this.#isOver) return;
    this.#onProgress();
    this.#searchAtMs = this.progressAtMs;
    this.#pausedUntilMs = -Infinity;
  }

  /** Idempotent. */
  end(failure: string): void {
    this.#isOver = true;
    this.#context.clock.disarm(this.#timer);
    this.#client.close();
    this.#resolve(failure);
  }

  get #livePeers(): Peer[] {
    return this.#stored.peers.all.filter(({ name }) => this.#context.members.addressOf(name) !== undefined);
  }

  async #begin(): Promise<void> {
    await this.#stored.load();
    if (this.#stored.list !== undefined && !this.#stored.isWhole) await this.#makeRoom();
  }

  /** Also makes room for a handler's copy, because the set is useless without one. */
  #makeRoom(): Promise<void> {
    if (this.#copies() === 0) return Promise.resolve();
    const bytes = totalBytes(this.#stored.set);
    return this.#context.store.makeRoom(2 * bytes - this.#stored.presentBytes, (this.#copies() - 1) * bytes);
  }

  /** Any error from `work` is a local problem, such as a full disk, and ends the download. */
  async #step(work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#advance();
    } catch (error) {
      // If the disk is full, report the space needed for the whole set rather than for one piece.
      this.end(errorText(await this.#makeRoom().then(() => error, (lackOfRoom) => lackOfRoom)));
    }
  }

  /** Starts any searches and requests that are due. Called after every step, and on a timer. */
  #advance(): void {
    if (this.#isOver) return;
    if (this.#stored.isWhole) return this.end("");
    if (this.#copies() === 0 && this.#stored.firstMissing(1) !== undefined) return this.end("");
    const { clock } = this.#context;
    const nowMs = clock.nowMs();
    if (nowMs >= this.#searchAtMs && !this.#isSearching) void this.#step(() => this.#search());
    this.#client.checkTimes(nowMs);
    this.#startRequests(nowMs);
    const isProbing = this.#open.values().some(({ kind, isOverdue }) => kind === "probe" && !isOverdue);
    const pauseMs = nowMs < this.#pausedUntilMs ? this.#pausedUntilMs - nowMs : Infinity;
    clock.arm(this.#timer, Math.min(pauseMs, isProbing ? PROBE_WAIT_MS : TICK_MS));
  }

  #startRequests(nowMs: number): void {
    const isPaused = nowMs < this.#pausedUntilMs;
    const peers = this.#livePeers.filter(({ pieceMs = Infinity, failure }) =>
      (!isPaused || pieceMs < PAUSE_MS_MIN) && (failure === undefined || nowMs >= failure.retryAtMs)
    );
    if (peers.length === 0) return;
    const firstMissing = () => this.#stored.firstMissing();
    const streamLimit = this.#window.streams(this.#stored.list?.pieceBytes ?? PIECE_BYTES, nowMs);
    for (;;) {
      const state = { peers, open: [...this.#open], firstMissing, streamLimit, slowPeer: this.#slowPeer };
      const planned = nextRequest(state, this.#context.random);
      if (planned === undefined) return;
      this.#slowPeer = undefined;
      void this.#step(() => this.#fetch(planned));
    }
  }

  async #search(): Promise<void> {
    const { clock, members } = this.#context;
    const { set, peers } = this.#stored;
    this.#isSearching = true;
    const names = await members.findHolders(set);
    for (const name of names) if (members.addressOf(name) !== undefined) peers.addHolder(name);
    this.#isSearching = false;
    this.#searchAtMs = clock.nowMs() + this.#searchMs;
    this.#searchMs = Math.min(SEARCH_MS_MAX, 2 * this.#searchMs);
  }

  async #fetch(planned: PlannedRequest): Promise<void> {
    const request = { ...planned, startMs: this.#context.clock.nowMs(), isOverdue: false };
    const isIsolated = this.#isIsolatedWith(request.peer);
    this.#open.add(request);
    try {
      const reply = await this.#client.send(request, isIsolated).catch((error) =>
        this.#onFailure(request, errorText(error))
      );
      if (reply !== undefined && !this.#isOver) await this.#onReply(request, reply);
    } finally {
      this.#open.delete(request);
    }
  }

  /** True if no other peer is responding, and at least one appears to be unreachable. */
  #isIsolatedWith(peer: Peer): boolean {
    const others = this.#livePeers.filter((other) => other !== peer);
    if (others.some(({ isResponsive }) => isResponsive)) return false;
    const nowMs = this.#context.clock.nowMs();
    return others.some(({ failure }) => failure !== undefined) ||
      this.#open.values().some(({ kind, startMs }) => kind === "probe" && nowMs - startMs >= BLOCKED_MS);
  }

  async #onReply(request: PendingRequest, reply: PieceReply): Promise<void> {
    const { clock, members } = this.#context;
    const { kind, peer, startMs } = request;
    const nowMs = clock.nowMs();
    // Ignore the peers listed in a probe's reply. Otherwise, every probe would lead to more probes.
    if (kind === "probe") return;
    reply.peers.slice(0, NAMED_MAX).forEach((name, index) => {
      if (members.addressOf(name) === undefined) return;
      this.#stored.peers.add(name, index === 0 ? nowMs - HEAD_START_MS : nowMs);
    });
    if (reply.index === NO_PIECE_INDEX) return this.#onEmptyReply(peer, reply.isBusy);
    if (reply.content.length === this.#stored.list?.pieceBytes) this.#client.onFullPiece(nowMs - startMs);
    if (!await this.#store(request, reply)) return this.#onFailure(request, "it is sending damaged pieces");
    freeBuffer(reply.content);
    peer.onPiece(nowMs - startMs, nowMs);
    if (nowMs - startMs >= SLOW_PIECE_MS) this.#slowPeer = peer;
    this.#emptyReplies = 0;
    this.#onProgress();
  }

  #onEmptyReply(peer: Peer, isBusy: boolean): void {
    const nowMs = this.#context.clock.nowMs();
    peer.onEmptyReply(nowMs);
    this.#pausedUntilMs = nowMs + Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * PAUSE_GROWTH ** this.#emptyReplies++);
    if (isBusy) this.progressAtMs = nowMs;
  }

  #onFailure({ peer, startMs }: PendingRequest, text: string): undefined {
    if (this.#isOver) return;
    const nowMs = this.#context.clock.nowMs();
    peer.onFailure(text, startMs, nowMs);
    if (!peer.isHolder || !this.#areHoldersUnreachable(nowMs)) return;
    this.end(`it cannot fetch the files from ${peer.name}: ${text}. Allow TCP connections to that address`);
  }

  /** False if a peer has ever accepted a connection. It may just be restarting, so the download waits for it. */
  #areHoldersUnreachable(nowMs: number): boolean {
    return this.#livePeers.every(({ isHolder, hasConnected, failure }) =>
      !hasConnected && (!isHolder || failure !== undefined && nowMs - failure.sinceMs >= UNREACHABLE_MS)
    );
  }

  #onProgress(): void {
    this.progressAtMs = this.#context.clock.nowMs();
    this.#searchMs = SEARCH_MS_MIN;
    this.#searchAtMs = this.progressAtMs + SEARCH_MS_MIN;
  }

  /** Verifies the content of a reply, and writes it to the disk. @returns false if it is not what was asked for. */
  async #store(request: PendingRequest, reply: PieceReply): Promise<boolean> {
    const { store, reporter } = this.#context;
    const { content } = reply;
    const hash = this.#expectedHash(request, reply);
    if (hash === undefined || await store.hashOf(content) !== hash) {
      reporter.count("rejectedPieces");
      reporter.warn(
        `A piece of file set ${
          namesText(this.#stored.set)
        } from ${request.peer.name} is damaged and will be fetched again`,
      );
      return false;
    }
    reporter.count("receivedBytes", content.length);
    if (this.#isOver) return true;
    if (request.kind === "list") {
      this.#stored.setList(content);
      await this.#makeRoom();
      await store.writeList(hash, content);
    } else if (!store.has(hash)) await store.write(hash, content);
    store.syncInBackground(hash);
    return true;
  }

  /** Returns undefined if the reply does not match the request. */
  #expectedHash({ kind, wanted }: PendingRequest, { index, content }: PieceReply): string | undefined {
    if (kind === "list") return index === LIST_INDEX ? this.#stored.set.digest : undefined;
    const piece = wanted.includes(index) ? this.#stored.pieces[index] : undefined;
    return piece?.bytes === content.length ? piece.hash : undefined;
  }
}
