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
/** Round-trip times are capped at this value. */
const ROUND_TRIP_MS_MAX = 1_000;
/** The minimum window per stream. */
const WINDOW_BYTES_MIN = 8 * 1024;
/** Arrivals within this time are counted together. */
const BUCKET_MS = 20;

interface Bucket {
  readonly atMs: number;
  bytes: number;
}

export class ReceiveWindow {
  /** Oldest first. The buckets span the queueing target plus the maximum round-trip time. */
  readonly #buckets: Bucket[] = [];

  onBytes(bytes: number, nowMs: number): void {
    const last = this.#buckets.at(-1);
    if (last !== undefined && nowMs - last.atMs < BUCKET_MS) last.bytes += bytes;
    else this.#buckets.push({ atMs: nowMs, bytes });
    while (nowMs - this.#buckets[0]!.atMs > QUEUE_MS + ROUND_TRIP_MS_MAX) this.#buckets.shift();
  }

  /** How many streams the measured throughput supports. A fast link needs several to stay busy between replies. */
  streams(pieceBytes: number, nowMs: number): number {
    return 1 + Math.floor(this.#bytesWithin(QUEUE_MS, nowMs) / pieceBytes);
  }

  /** One stream's share of the window, including the bytes in flight during a round trip to its peer. */
  bytesPerStream(streams: number, roundTripMs: number, nowMs: number): number {
    const bytes = this.#bytesWithin(QUEUE_MS + Math.min(roundTripMs, ROUND_TRIP_MS_MAX), nowMs);
    return Math.max(WINDOW_BYTES_MIN, Math.floor(bytes / Math.max(1, streams)));
  }

  #bytesWithin(durationMs: number, nowMs: number): number {
    return this.#buckets.reduce((sum, { atMs, bytes }) => nowMs - atMs < durationMs ? sum + bytes : sum, 0);
  }
}
