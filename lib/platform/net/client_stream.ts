/** The interface to a connection for one short request. */
export interface ClientStream {
  /** Returns the next bytes, which are valid until the next read; null at the end or after any error. */
  read(): Promise<Uint8Array | null>;
  /** Queues the bytes, which must not change later. Never throws. */
  write(bytes: Uint8Array): void;
  /** Closes the connection at once. Idempotent. */
  close(): void;
}

export interface TlsOptions {
  /** True to accept every certificate. */
  readonly skipsVerify: boolean;
  /** Ends the attempt, which has no time limit of its own. */
  readonly canceled: AbortSignal;
}
