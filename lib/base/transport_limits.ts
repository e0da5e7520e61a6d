/**
 * Limits how many streams peers can open, and how much buffer memory those streams can use. The limits apply to both
 * the real and the simulated transport.
 *
 * When a limit is reached, the host with the highest usage loses its least recently active stream (see host_quota.ts).
 * Small buffers are exempt from the memory limit, so pings and joins from new members still get through.
 */
import { type Address, isV4Mapped } from "./address.ts";
import { HostQuota, type QuotaUser } from "./host_quota.ts";

/**
 * Maximum number of pending datagram sends. Any more datagrams are dropped. The limit is reached when the send buffer
 * of the system is full, or when more datagrams are sent within one synchronous call.
 */
export const SENDS_MAX = 512;

/** The stream limit in each direction for an embedded member. The host application needs file descriptors too. */
export const LIBRARY_STREAMS_MAX = 128;

/** The limits for the streams of one direction, inbound or outbound. */
export interface StreamLimits {
  readonly openMax: number;
  /** Buffers of up to this size are small. They do not count in `largeBytesMax`. */
  readonly smallBytes: number;
  readonly largeBytesMax: number;
  /** Maximum number of large writes in progress, including writes on closed streams. */
  readonly largeWritesMax: number;
}

/**
 * The limits of the gossip transport, for each direction. A push/pull of a large cluster has a few hundred kilobytes.
 * The longest valid message has 40 MiB. Small buffers take up to 16 MiB in addition to the large ones.
 */
export const STREAM_LIMITS: StreamLimits = Object.freeze({
  openMax: 1024,
  smallBytes: 16 * 1024,
  largeBytesMax: 64 * 1024 * 1024,
  largeWritesMax: 256,
});

/** {@linkcode STREAM_LIMITS}, reduced so that open streams and pending writes together are at most `streamsMax`. */
export function streamLimits(streamsMax: number): StreamLimits {
  const largeWritesMax = Math.min(STREAM_LIMITS.largeWritesMax, Math.ceil(streamsMax / 5));
  const openMax = Math.min(STREAM_LIMITS.openMax, streamsMax - largeWritesMax);
  return { ...STREAM_LIMITS, openMax, largeWritesMax };
}

/** Each time a stream has sent and received this number of bytes, it becomes the most recently active one. */
const PROGRESS_BYTES = 4096;

/**
 * Limits either the inbound or the outbound streams. Each direction has its own budget, so that peers cannot use up the
 * streams that this member needs for its own push/pulls.
 */
export class StreamBudget {
  readonly limits: StreamLimits;
  /** The open streams. Only {@linkcode StreamShare} uses this field. */
  readonly openStreams: HostQuota<StreamShare>;
  /** The sizes of all large buffers, in bytes. Only {@linkcode StreamShare} uses this field. */
  readonly largeBuffers: HostQuota<StreamShare>;
  /** The large writes in progress, including writes on closed streams. */
  readonly largeWrites: LargeWrites;

  constructor(limits: StreamLimits = STREAM_LIMITS) {
    this.limits = limits;
    this.openStreams = new HostQuota(limits.openMax);
    this.largeBuffers = new HostQuota(limits.largeBytesMax);
    this.largeWrites = new LargeWrites(limits.largeWritesMax);
  }

  /** Number of open streams. */
  get open(): number {
    return this.openStreams.total;
  }

  /**
   * Adds a new stream. At the limit, another stream is closed to make room.
   *
   * @param onEvicted called at most once, when this stream must make room for another one. The callback must end the
   *   stream, and call {@linkcode StreamShare.close}.
   */
  admit(peer: Address, onEvicted: () => void): StreamShare {
    const share = new StreamShare(this, hostKey(peer), onEvicted);
    this.openStreams.set(share, 1);
    return share;
  }
}

/**
 * The key by which the streams of one host are counted. It is an IPv4 address, or an IPv6 /64 network, because one host
 * can use all addresses of its network.
 */
function hostKey({ ip, host }: Address): string {
  return ip.length === 4 || isV4Mapped(ip) ? host : ip.subarray(0, 8).join(".");
}

/** The part of a {@linkcode StreamBudget} that one stream uses. */
export class StreamShare implements QuotaUser {
  readonly host: string;
  readonly #budget: StreamBudget;
  readonly #onEvicted: () => void;
  /** Bytes read and written since the stream was last marked as active. */
  #transferredBytes = 0;
  #isOpen = true;
  #onWriteEnd: (() => void) | undefined = undefined;

  /** Only {@linkcode StreamBudget.admit} calls this constructor. */
  constructor(budget: StreamBudget, host: string, onEvicted: () => void) {
    this.#budget = budget;
    this.host = host;
    this.#onEvicted = onEvicted;
  }

  onEvicted(): void {
    if (this.#isOpen) this.#onEvicted();
  }

  /**
   * Call this method before writing a message of `bytes` bytes. After the write, call {@linkcode endWrite}.
   * @returns false when the message must not be written, because too many large writes are in progress.
   */
  beginWrite(bytes: number): boolean {
    this.#onWriteEnd = this.#budget.largeWrites.begin(this.host, bytes);
    return this.#onWriteEnd !== undefined;
  }

  /** Call this method when the OS is done with the write, which can be after {@linkcode close}. Idempotent. */
  endWrite(): void {
    this.#onWriteEnd?.();
    this.#onWriteEnd = undefined;
  }

  /**
   * Sets the size of the stream's buffer.
   * @returns false when a limit forbids the size, or when the stream is not open and `bytes` is not 0. In these cases,
   *   the size does not change.
   */
  resize(bytes: number): boolean {
    if (!this.#isOpen) return bytes === 0;
    const { limits, largeBuffers } = this.#budget;
    return largeBuffers.set(this, bytes > limits.smallBytes ? bytes : 0);
  }

  /**
   * Call this method when the stream has read or written `bytes` bytes. Each time their sum reaches
   * {@linkcode PROGRESS_BYTES}, the stream becomes the most recently active one.
   */
  onTransferred(bytes: number): void {
    this.#transferredBytes += bytes;
    if (this.#transferredBytes < PROGRESS_BYTES) return;
    this.#transferredBytes = 0;
    this.#budget.openStreams.touch(this);
    this.#budget.largeBuffers.touch(this);
  }

  /** Removes the stream and its buffer from the {@linkcode StreamBudget}. Idempotent. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#budget.largeBuffers.set(this, 0);
    this.#budget.openStreams.set(this, 0);
  }
}

/** Maximum size of a small write. Small writes fit into the send buffer of a new connection, so they end at once. */
const SMALL_BYTES_MAX = 16 * 1024;

/**
 * Limits the large writes in progress, including those on closed connections. Only large writes can stay pending
 * (lib/platform/net/pending_writes.ts).
 *
 * A single host can use at most half of the slots, because it may start a write only while it holds fewer slots than
 * remain free.
 */
export class LargeWrites {
  readonly #max: number;
  /** At most `#max` entries. */
  readonly #byHost = new Map<string, number>();
  #total = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Number of large writes in progress. */
  get total(): number {
    return this.#total;
  }

  /**
   * Counts a write of `bytes` bytes if it is large.
   * @returns a function to call once when the write has ended; undefined if too many large writes are in progress.
   */
  begin(host: string, bytes: number): (() => void) | undefined {
    if (bytes <= SMALL_BYTES_MAX) return () => {};
    if ((this.#byHost.get(host) ?? 0) >= this.#max - this.#total) return undefined;
    this.#count(host, 1);
    return () => this.#count(host, -1);
  }

  #count(host: string, change: 1 | -1): void {
    this.#total += change;
    const ofHost = (this.#byHost.get(host) ?? 0) + change;
    if (ofHost === 0) this.#byHost.delete(host);
    else this.#byHost.set(host, ofHost);
  }
}
