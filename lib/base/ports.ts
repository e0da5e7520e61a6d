/**
 * Defines the interfaces, called _ports_, through which the protocol code (the deterministic core) accesses the
 * operating system.
 *
 * Two rules apply to all ports:
 * - A byte array passed to a method is valid only until the method returns, unless documented otherwise.
 * - Methods never call back into the core synchronously, except for {@linkcode RegexMatcher.matches} and
 *   {@linkcode Storage.write}.
 */
import type { Address } from "./address.ts";
import type { StorageError, TransportError } from "./errors.ts";
import type { MemberObserver } from "./member_observer.ts";
import type { MetricsSink } from "./metrics.ts";
import type { Timer } from "./timer_heap.ts";

/** Provides the current time and timers. In the simulator, time is virtual. */
export interface Clock {
  /** Monotonic time in fractional milliseconds, measured from an arbitrary starting point. */
  nowMs(): number;
  /** Milliseconds since the Unix epoch. This clock can jump, so use it only for display, such as log timestamps. */
  wallMs(): number;
  /**
   * The CPU time used by the process, in milliseconds. Simulated clocks omit this method, because virtual time does not
   * advance during a call.
   */
  cpuMs?(): number;
  /** Schedules `timer` to fire after `delayMs` milliseconds (0 or more), replacing any existing deadline. */
  arm(timer: Timer, delayMs: number): void;
  /** Cancels `timer` if it is armed. */
  disarm(timer: Timer): void;
}

/** A source of random numbers: the operating system in production, or a seeded generator in the simulator. */
export interface Random {
  /** Returns a uniformly distributed integer in [0, `bound`). `bound` must be between 1 and 2^32. */
  below(bound: number): number;
  /** Returns a uniformly distributed float in [0, 1). */
  uniform(): number;
  /** Fills `bytes` with random bytes (nonces, keys). */
  fill(bytes: Uint8Array): void;
}

/**
 * Finds the end of the first message in a byte stream. Each stream needs its own reader.
 *
 * Each scan resumes where the previous one stopped, so a peer cannot waste CPU time by sending one byte at a time.
 */
export interface FrameReader {
  /**
   * Looks for the end of the first message.
   * @param bytes everything received on the stream so far. The buffer may differ between calls.
   * @param length the number of valid bytes in `bytes`.
   * @returns the message length, or 0 if more bytes are needed. If the message is invalid, returns `length` and leaves
   *   it to the decoder to report the error.
   */
  scan(bytes: Uint8Array, length: number): number;
  /** The message length that the sender announced; 0 or undefined while it is unknown. */
  readonly announcedBytes?: number;
  /**
   * For messages up to this size, the whole buffer is allocated as soon as the length is announced. Set this only if
   * the number of streams is bounded.
   */
  readonly trustedBytes?: number;
}

/** Receives packets and requests from the network. */
export interface TransportSink {
  onPacket(from: Address, bytes: Uint8Array): void;
  /**
   * Called for a new inbound connection. Returns a reader that finds the end of the request, or null to refuse the
   * connection.
   */
  newFrameReader(from: Address): FrameReader | null;
  /**
   * Handles a complete request from an inbound connection. `request` remains valid after this call.
   * @param stream lets you keep the connection open after the reply. Valid only during this call.
   * @returns the reply, which must not be modified afterwards, or null to close the connection without replying.
   */
  onExchange(from: Address, request: Uint8Array, stream: ExchangeStream): Uint8Array | LateReply | null;
  /** Called if an inbound connection ends mid-request. `received` is the number of bytes that arrived. */
  onExchangeFailed(from: Address, received: number, error: TransportError): void;
}

/**
 * A reply that is produced asynchronously, for example by reading from disk. By default, the connection stays open
 * afterwards, so that a channel (lib/platform/net/channel.ts) can reuse it for its next request.
 */
export interface LateReply {
  /** True to send the reply without flow control and then close the connection, as after an immediate reply. */
  readonly endsStream?: boolean;
  /** The timeout for producing and sending the reply. Overrides the normal timeout. */
  readonly timeoutMs: number;
  /**
   * Produces the reply. Called once.
   * @param done must be called once with the reply, or with null to send nothing. `windowBytes` is how many bytes may
   *   be sent before waiting for the peer to allow more; 0 means no limit.
   */
  create(done: (reply: Uint8Array | null, windowBytes?: number) => void): void;
  /** Called once, when the peer has received the reply or the stream has ended. */
  onEnd(): void;
}

/**
 * Receives the result of a request to another node. Either `onReply` or `onError` is called exactly once, unless the
 * transport is closed during the exchange.
 */
export interface ExchangeSink {
  /**
   * Called at most once, after the connection is established. The request may already have been sent.
   * @returns a reader that finds the end of the reply, or null if no reply is expected. In that case, `onReply(null)`
   *   signals that the request was sent.
   */
  newFrameReader(): FrameReader | null;
  /**
   * Called when the exchange completes without an error.
   * @param reply the complete reply, which is safe to keep, or null if the peer closed the connection without replying.
   * @param stream lets you keep the connection open. Valid only during this call, and undefined if there is no reply.
   */
  onReply(reply: Uint8Array | null, stream?: ExchangeStream): void;
  /** Called if the exchange fails. `error.remote` is true if the peer or the network is the likely cause. */
  onError(error: TransportError): void;
}

/** The connection used for an exchange. Valid only during the callback that receives it. */
export interface ExchangeStream {
  /** Keeps the connection open and idle after the exchange, until either side closes it. Call this at most once. */
  keepOpen(sink: IdleStreamSink): IdleStream;
}

/**
 * An idle connection. When the peer's process exits, its operating system closes the connection, so this node finds out
 * immediately.
 */
export interface IdleStream {
  /**
   * Sends a goodbye byte to tell the peer that the close is intentional, then closes the connection. Does not call
   * `onEnd`. Idempotent.
   */
  close(): void;
}

export interface IdleStreamSink {
  /**
   * Called when the peer or the network ends the stream. Called at most once, and never after the transport is closed.
   * @param isGoodbye true if the peer closed the stream intentionally; false if its process exited or the network
   *   dropped the connection.
   */
  onEnd(isGoodbye: boolean): void;
}

/** Sends datagrams and opens exchanges. An exchange is one request and at most one reply on a TCP stream. */
export interface Transport {
  /**
   * Sends one datagram, which may be lost silently.
   * @returns false if the transport rejects the datagram, for example because it is too large. The result does not
   *   reflect errors that the operating system reports later.
   */
  sendPacket(to: Address, bytes: Uint8Array): boolean;
  /** Connects, sends `request` and waits for at most one reply. Do not modify `request` afterwards. */
  openExchange(to: Address, request: Uint8Array, timeoutMs: number, sink: ExchangeSink): void;
}

export const LogLevel = { trace: 0, debug: 1, info: 2, warn: 3, error: 4 } as const;
export type LogLevel = typeof LogLevel[keyof typeof LogLevel];

/** The core's logger. Each message starts with a component name: `"memberlist: Suspect x has failed, ..."`. */
export interface Logger {
  /** True if this level is logged. Check it before building an expensive message. */
  enabled(level: LogLevel): boolean;
  /**
   * Logs one entry.
   * @param text a single line. Any line breaks are escaped.
   * @param lines extra text to append, such as a handler's output. It may span several lines.
   */
  log(level: LogLevel, text: string, lines?: string): void;
}

/** Matches RE2 regular expressions, in linear time and with the same result on every node. */
export interface RegexMatcher {
  /**
   * Searches for `expression` anywhere in each string (unanchored).
   *
   * @param done called once, possibly synchronously, with one result per string. If the expression is invalid,
   *   `matched` is undefined and `fault` gives the reason.
   */
  matches(
    expression: string,
    texts: readonly string[],
    done: (matched: readonly boolean[] | undefined, fault?: string) => void,
  ): void;
}

/** Files larger than this are not read. For comparison, a snapshot of 10,000 members is under 6 MiB. */
export const STORAGE_BYTES_MAX = 64 * 1024 * 1024;

/**
 * - `append` adds bytes to the file. They survive a process exit, but not necessarily a power failure.
 * - `sync` appends, then flushes the whole file to disk so that it survives a power failure.
 * - `replace` atomically replaces the contents and flushes them to disk.
 *
 * A failed `replace` leaves the file unchanged. A failed `append` or `sync` may leave a partial write.
 */
export type WriteMode = "append" | "sync" | "replace";

/** An open file, such as the snapshot. No method blocks on disk I/O. The core writes to it through state_file.ts. */
export interface Storage {
  readonly path: string;
  /** The file's size in bytes when it was opened. */
  readonly size: number;
  /**
   * Returns the file's contents as of when it was opened, or an empty array if the file exceeds
   * {@linkcode STORAGE_BYTES_MAX}. Call this only once, before the first write.
   */
  read(): Uint8Array;
  /**
   * Starts a write. The previous write must have finished.
   * @param bytes must not be modified until the write finishes.
   * @param done called once, possibly synchronously. A stalled disk can delay it indefinitely.
   */
  write(mode: WriteMode, bytes: Uint8Array, done: (error?: StorageError) => void): void;
  /** Registers the function to call when the file was deleted, and must be written again. */
  onDeleted?(rewrite: () => void): void;
  /** Closes the file. The last write must have finished. Idempotent. */
  close(): void;
}

/**
 * A table's records, keyed by name. Records are replaced but never mutated, which lets the simulator share identical
 * records between members. `values` returns them in insertion order.
 */
export interface RecordMap<T> {
  readonly size: number;
  get(name: string): T | undefined;
  set(name: string, record: T): unknown;
  delete(name: string): boolean;
  values(): Iterable<T>;
}

/** The interfaces that the core uses to access the operating system and report its activity. */
export interface CorePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly logger: Logger;
  readonly metrics?: MetricsSink;
  readonly observer?: MemberObserver | undefined;
  /**
   * Builds this agent's report (lib/report/report.ts) when another agent asks for it. If omitted, no report is sent.
   * @param request 1 to `ASK_BYTES_MAX` bytes. Any host that can send gossip can also send a request.
   * @returns the report, valid until the next call, or null to send nothing. Reports larger than `ANSWER_BYTES_MAX` are
   *   not sent.
   */
  readonly onReportRequest?: ((request: Uint8Array) => Uint8Array | null) | undefined;
  /** Creates the map that backs memberlist's node table or Serf's member table. @default creates a `Map` */
  readonly createRecords?: <T extends object>(table: "nodes" | "members") => RecordMap<T>;
}
