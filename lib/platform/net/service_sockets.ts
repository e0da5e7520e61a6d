/**
 * Socket interfaces for the agent's services, such as RPC and DNS. This module contains only types, which platform.ts
 * re-exports.
 */
import type { Address } from "../../base/address.ts";
import type { TransportSink } from "../../base/ports.ts";

/** A byte stream for RPC, DNS or metrics. */
export interface StreamConnection {
  /** The address of the peer, such as `10.0.0.5:40000` or `[::1]:40000`. For a Unix socket: `unix:PATH`. */
  readonly remote: string;
  /** The IP address of this end. Undefined for a Unix socket. */
  readonly localHost?: string | undefined;
  /** Returns the next bytes, which are valid until the next read; null at the end or after any error. */
  read(): Promise<Uint8Array | null>;
  /**
   * Copies `bytes` to the end of the send queue. Never throws. Does nothing after an error.
   * @returns the new {@linkcode queuedBytes}.
   */
  write(bytes: Uint8Array): number;
  readonly queuedBytes: number;
  /** True after {@linkcode close}, and after a write failed. */
  readonly isClosed: boolean;
  /** Resolves when the queue is empty, or when the connection broke. */
  drained(): Promise<void>;
  /** Closes the connection at once. Queued bytes are lost. Idempotent. */
  close(): void;
  /** Resolves when the connection is closed and its system resources are free, which can take long. */
  released(): Promise<void>;
}

/** A socket that accepts TCP connections or connections to a Unix socket. */
export interface StreamListener {
  /** The TCP port; 0 for a Unix socket. */
  readonly port: number;
  /** Waits for the next connection. @returns null after {@linkcode close}. */
  accept(): Promise<StreamConnection | null>;
  close(): void;
}

/** UDP and TCP on one port. */
export interface ServiceSockets {
  /** If port 0 was requested, this address has the port that the system has chosen. */
  readonly bound: Address;
  readonly listener: StreamListener;
  readonly datagrams: {
    /** Starts to receive. Call this method only once. */
    start(sink: Pick<TransportSink, "onPacket">): void;
    /** Sends a copy of `bytes`. Losses and errors are not reported. */
    send(to: Address, bytes: Uint8Array): void;
    /** Idempotent. */
    close(): void;
  };
  /**
   * Call this before handling each request on a stream. It is not needed for datagrams.
   * @returns a promise if requests have delayed other work, such as gossip. Wait for it, and call again.
   */
  overdueYield(): Promise<void> | undefined;
}
