/** Tracks what this member has learned about a peer while requesting files from it. */

/** The retry delay after a failed request. It doubles with each consecutive failure, unless the peer is a holder. */
const RETRY_MS_MIN = 2_000;
const RETRY_MS_MAX = 32_000;

/** A series of failed requests. */
export interface PeerFailure {
  /** The most recent error message. */
  readonly text: string;
  readonly count: number;
  readonly sinceMs: number;
  readonly retryAtMs: number;
}

export class Peer {
  readonly name: string;
  /**
   * True if a search or claim says that this peer has the set. Other peers are known only from requests and replies,
   * and may not have any pieces yet.
   */
  isHolder = false;
  /** True if the peer has ever accepted a connection. */
  hasConnected = false;
  /** True if the peer answered the last request. */
  isResponsive = false;
  /** True if the peer respects the flow control window in a request. */
  obeysWindow = false;
  /** The peer's fastest response time so far. */
  roundTripMs = Infinity;
  /** How long the last piece took to arrive. Undefined if the last reply contained no piece. */
  pieceMs: number | undefined = undefined;
  /** When the peer last had no piece to send. The longer ago that was, the more likely it has one now. */
  emptyAtMs: number;
  deliveredAtMs = -Infinity;
  /** Defined only if the last request to this peer failed. */
  failure: PeerFailure | undefined = undefined;

  constructor(name: string, emptyAtMs: number) {
    this.name = name;
    this.emptyAtMs = emptyAtMs;
  }

  onReply(obeysWindow: boolean, durationMs: number): void {
    this.obeysWindow = obeysWindow;
    this.roundTripMs = Math.min(this.roundTripMs, durationMs);
    this.hasConnected = true;
    this.isResponsive = true;
    this.failure = undefined;
  }

  onPiece(pieceMs: number, nowMs: number): void {
    this.pieceMs = pieceMs;
    this.deliveredAtMs = nowMs;
  }

  onEmptyReply(nowMs: number): void {
    this.pieceMs = undefined;
    this.emptyAtMs = nowMs;
  }

  /** @param startMs when the failed request started. */
  onFailure(text: string, startMs: number, nowMs: number): void {
    const { count = 0, sinceMs = startMs } = this.failure ?? {};
    const pauseMs = this.isHolder ? RETRY_MS_MIN : Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** count);
    this.failure = { text, count: count + 1, sinceMs, retryAtMs: nowMs + pauseMs };
    this.isResponsive = false;
    this.onEmptyReply(nowMs);
  }
}
