/**
 * Flow control for downloads. Without it, TCP would fill router queues with several seconds of data and delay the
 * failure detector's probes.
 *
 * The amount of data in flight is limited to the amount received in the last 150 ms. This keeps router queues short.
 * Throughput can still double with each round trip until the link is saturated.
 */

/**
 * The target for how long data waits in router queues. A burst of packets can briefly double the wait to 300 ms, which
 * is still below the failure detector's 500 ms timeout.
 */
const QUEUE_MS = 150;
/** A longer round trip counts as this one. */
const ROUND_TRIP_MS_MAX = 1_000;
/** The window of one stream is at least this large. */
const WINDOW_BYTES_MIN = 8 * 1024;
/** Arrivals within this time are counted together. */
const BUCKET_MS = 20;

interface Bucket {
  readonly atMs: number;
  bytes: number;
}

export class ReceiveWindow {
  /** The oldest is first. They cover the longest queue and round trip. */
  readonly #buckets: Bucket[] = [];

  onBytes(bytes: number, nowMs: number): void {
    const last = this.#buckets.at(-1);
    if (last !== undefined && nowMs - last.atMs < BUCKET_MS) last.bytes += bytes;
    else this.#buckets.push({ atMs: nowMs, bytes });
    while (nowMs - this.#buckets[0]!.atMs > QUEUE_MS + ROUND_TRIP_MS_MAX) this.#buckets.shift();
  }

  /** The number of streams that fit the measured rate. A fast link needs several, to stay busy between two replies. */
  streams(pieceBytes: number, nowMs: number): number {
    return 1 + Math.floor(this.#bytesWithin(QUEUE_MS, nowMs) / pieceBytes);
  }

  /** The share of one of several streams. It includes the bytes that fill the path to its peer. */
  bytesPerStream(streams: number, roundTripMs: number, nowMs: number): number {
    const bytes = this.#bytesWithin(QUEUE_MS + Math.min(roundTripMs, ROUND_TRIP_MS_MAX), nowMs);
    return Math.max(WINDOW_BYTES_MIN, Math.floor(bytes / Math.max(1, streams)));
  }

  #bytesWithin(durationMs: number, nowMs: number): number {
    return this.#buckets.reduce((sum, { atMs, bytes }) => nowMs - atMs < durationMs ? sum + bytes : sum, 0);
  }
}
