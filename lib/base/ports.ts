/**
 * The ports: the interfaces through which the deterministic core uses the operating system.
 *
 * Two rules apply to all ports. A byte array that is passed to a method is valid only until the method returns, unless
 * the method's comment says otherwise. A method of a port does not call the core before the method has returned, except
 * {@linkcode RegexMatcher.matches} and {@linkcode Storage.write}.
 */
import type { Address } from "./address.ts";
import type { StorageError, TransportError } from "./errors.ts";
import type { MemberObserver } from "./member_observer.ts";
import type { MetricsSink } from "./metrics.ts";
import type { Timer } from "./timer_heap.ts";

/** The time and the timers of the core. In the simulator, the time is virtual. */
export interface Clock {
  /** Milliseconds since an arbitrary moment, with fractions. Never goes back. */
  nowMs(): number;
  /** Milliseconds since the Unix epoch. May jump. Only for values that people read, such as log timestamps. */
  wallMs(): number;
  /**
   * The processor time that the process has used, in milliseconds. A simulated clock has none, because virtual time
   * does not pass during a call.
   */
  cpuMs?(): number;
  /**
   * Makes `timer` fire after `delayMs` milliseconds (0 or more). If the timer is already armed, only the new deadline
   * counts.
   */
  arm(timer: Timer, delayMs: number): void;
  /** Stops `timer`, if it is armed. */
  disarm(timer: Timer): void;
}

/** Random numbers: from the operating system in production, from a seed in the simulator. */
export interface Random {
  /** A random integer from 0 to `bound - 1`, all equally likely. `bound` is 1 to 2^32. */
  below(bound: number): number;
  /** A uniform float in [0, 1). */
  uniform(): number;
  /** Fills `bytes` with random bytes (nonces, keys). */
  fill(bytes: Uint8Array): void;
}

/**
 * Finds the end of the first message in a byte stream. Each stream needs its own reader.
 *
 * A reader continues where its previous call stopped. So a peer that sends single bytes does not cause much work.
 */
export interface FrameReader {
  /**
   * Looks for the end of the first message.
   * @param bytes all bytes that the stream has received so far. Each call can pass a different buffer.
   * @param length the number of valid bytes in `bytes`.
   * @returns the length of the message, or 0 if more bytes are needed. For an invalid message, returns `length`: the
   *   decoder then reports the error.
   */
  scan(bytes: Uint8Array, length: number): number;
  /** The message length that the sender announced; 0 or undefined while it is unknown. */
  readonly announcedBytes?: number;
  /** A message up to this length gets all its memory as soon as its length is announced. Only for a bounded number of streams. */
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
   * Answers a complete request from an inbound connection. `request` stays valid after this call.
   * @param stream valid only during this call. Use it to request that the connection stays open after the reply.
   * @returns the reply, which must not change later, or null to close the connection without a reply.
   */
  onExchange(from: Address, request: Uint8Array, stream: ExchangeStream): Uint8Array | LateReply | null;
  /** An inbound connection ended before its request was complete, after `received` bytes. */
  onExchangeFailed(from: Address, received: number, error: TransportError): void;
}

/**
 * A reply that takes time, for example because it is read from a disk. Its connection stays open for the next request of
 * a channel (lib/platform/net/channel.ts).
 */
export interface LateReply {
  /** The time for creating and sending it. It replaces the usual time limit. */
  readonly timeoutMs: number;
  /**
   * Called once.
   * @param done must be called once, with the reply, or with null for none. `windowBytes` is the part that may be sent
   *   before the peer allows more; 0 for all of it.
   */
  create(done: (reply: Uint8Array | null, windowBytes?: number) => void): void;
  /** Called once, when the peer has the reply or the stream has ended. */
  onEnd(): void;
}

/**
 * Receives the result of a request to another node: exactly one call of `onReply` or `onError`. There is no call if the
 * transport is closed during the exchange.
 */
export interface ExchangeSink {
  /**
   * Called at most once, after the connection was established. The request can already be sent.
   * @returns a reader that finds the end of the reply, or null if no reply is expected. `onReply(null)` then means that
   *   the request was sent.
   */
  newFrameReader(): FrameReader | null;
  /**
   * The exchange has ended without an error.
   * @param reply the complete reply. The caller does not reuse its bytes. Null if the peer closed the connection
   *   without a reply.
   * @param stream can keep the connection open. Valid only during this call. Undefined if there is no reply.
   */
  onReply(reply: Uint8Array | null, stream?: ExchangeStream): void;
  /** The exchange failed. `error.remote` is true if the cause is probably the peer or the network, not this host. */
  onError(error: TransportError): void;
}

/** The connection of one exchange. It can be used only during the callback that receives it. */
export interface ExchangeStream {
  /** Keeps the connection open and idle after the exchange, until one end closes it. Can be called once. */
  keepOpen(sink: IdleStreamSink): IdleStream;
}

/**
 * An idle connection. When the peer's process ends, the peer's operating system closes the connection, and this node is
 * notified at once.
 */
export interface IdleStream {
  /**
   * Tells the peer with one byte that the connection is closed on purpose, and closes the connection. `onEnd` is not
   * called. Idempotent.
   */
  close(): void;
}

export interface IdleStreamSink {
  /**
   * The peer or the network ended the stream. Called at most once, and not after the transport was closed.
   * @param isGoodbye true if the peer closed the stream on purpose. False if the peer's process ended or the
   *   network cut the connection.
   */
  onEnd(isGoodbye: boolean): void;
}

/** Sends datagrams and opens exchanges. An exchange is one request and at most one reply on a TCP stream. */
export interface Transport {
  /**
   * Sends one datagram. It can be lost without an error.
   * @returns false if the transport refuses the datagram, for example because it is too large. Later errors of the
   *   operating system are not returned.
   */
  sendPacket(to: Address, bytes: Uint8Array): boolean;
  /** Connects, sends `request` and waits for at most one reply. `request` must not change later. */
  openExchange(to: Address, request: Uint8Array, timeoutMs: number, sink: ExchangeSink): void;
}

export const LogLevel = { trace: 0, debug: 1, info: 2, warn: 3, error: 4 } as const;
export type LogLevel = typeof LogLevel[keyof typeof LogLevel];

/** The core's log. Each text begins with the name of a component: `"memberlist: Suspect x has failed, ..."`. */
export interface Logger {
  /** True if lines of this level are logged. Check this before you build an expensive text. */
  enabled(level: LogLevel): boolean;
  /**
   * Logs one entry.
   * @param text one line. If it contains line ends, they are escaped.
   * @param lines more text, which is appended to `text`. It can have several lines, such as a handler's output.
   */
  log(level: LogLevel, text: string, lines?: string): void;
}

/** Matches RE2 regular expressions, in linear time and with the same result on every node. */
export interface RegexMatcher {
  /**
   * Searches for `expression` anywhere in each text (unanchored).
   *
   * @param done called once, during this call or later, with one result for each text. For an invalid expression,
   *   `matched` is undefined and `fault` is the reason.
   */
  matches(
    expression: string,
    texts: readonly string[],
    done: (matched: readonly boolean[] | undefined, fault?: string) => void,
  ): void;
}

/** A larger file is not read. The snapshot of 10 000 members has less than 6 MiB. */
export const STORAGE_BYTES_MAX = 64 * 1024 * 1024;

/**
 * - `append` adds bytes to the file. They survive the end of the process, but perhaps not a power failure.
 * - `sync` also makes the whole file survive a power failure.
 * - `replace` exchanges the content atomically, and syncs it.
 *
 * If `replace` fails, the file is unchanged. If one of the others fails, the file can have a part of the bytes.
 */
export type WriteMode = "append" | "sync" | "replace";

/** An open file, such as the snapshot. No method waits for the disk. The core writes it through state_file.ts. */
export interface Storage {
  readonly path: string;
  /** The size that the file had when it was opened, in bytes. */
  readonly size: number;
  /**
   * Returns the content that the file had when it was opened; nothing if that exceeds {@linkcode STORAGE_BYTES_MAX}. Call
   * this method only once, before the first write.
   */
  read(): Uint8Array;
  /**
   * Begins a write. The previous one must have ended.
   * @param bytes must not change until the write has ended.
   * @param done called once, during this call or later. A disk that has stalled can take any time.
   */
  write(mode: WriteMode, bytes: Uint8Array, done: (error?: StorageError) => void): void;
  /** Closes the file. The last write must have ended. Idempotent. */
  close(): void;
}

/**
 * The records of a table, by name. A table can replace a record, but never changes it. So the simulator can store equal
 * records of several members only once. `values` returns the records in the order in which their names were added.
 */
export interface RecordMap<T> {
  readonly size: number;
  get(name: string): T | undefined;
  set(name: string, record: T): unknown;
  delete(name: string): boolean;
  values(): Iterable<T>;
}

/** The interfaces through which the core uses the operating system and reports what happens. */
export interface CorePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly logger: Logger;
  readonly metrics?: MetricsSink;
  readonly observer?: MemberObserver | undefined;
  /**
   * Creates the agent report (lib/report/report.ts) that another agent requests. If missing, no report is sent.
   * @param request 1 to `ASK_BYTES_MAX` bytes. Every host that can send gossip can also send a request.
   * @returns the report, or null for no report. Valid until the next call. A report of more than `ANSWER_BYTES_MAX` bytes
   *   is not sent.
   */
  readonly onReportRequest?: ((request: Uint8Array) => Uint8Array | null) | undefined;
  /** Creates the map of memberlist's or Serf's table. @default creates a `Map` */
  readonly createRecords?: <T extends object>(table: "nodes" | "members") => RecordMap<T>;
}
