/** Tracks what this member has learned about a peer while requesting files from it. */

/** The pause after a failed request. It doubles with each failure in a row, except for a holder. */
const RETRY_MS_MIN = 2_000;
const RETRY_MS_MAX = 32_000;

/** A series of failed requests. */
export interface PeerFailure {
  /** The error of the last one. */
  readonly text: string;
  readonly count: number;
  readonly sinceMs: number;
  readonly retryAtMs: number;
}

export class Peer {
  readonly name: string;
  /** True if a search or a claim says that it has the set. Other peers were only named, and may have no piece yet. */
  isHolder = false;
  /** True if it has ever accepted a connection. */
  hasConnected = false;
  /** True if it has answered its last request. */
  isResponsive = false;
  /** True if it limits a reply to the window in the request. */
  obeysWindow = false;
  /** The shortest time that one of its replies has taken. */
  roundTripMs = Infinity;
  /** The time that its last piece took; undefined if its last reply had none. */
  pieceMs: number | undefined = undefined;
  /** When it last had no piece to give. The earlier that was, the more likely it has one now. */
  emptyAtMs: number;
  deliveredAtMs = -Infinity;
  /** Undefined unless its last request has failed. */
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

  /** @param startMs the start of the failed request. */
  onFailure(text: string, startMs: number, nowMs: number): void {
    const { count = 0, sinceMs = startMs } = this.failure ?? {};
    const pauseMs = this.isHolder ? RETRY_MS_MIN : Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** count);
    this.failure = { text, count: count + 1, sinceMs, retryAtMs: nowMs + pauseMs };
    this.isResponsive = false;
    this.onEmptyReply(nowMs);
  }
}
