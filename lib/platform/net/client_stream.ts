/** A client connection that carries one short request, optionally over TLS. */

export interface ClientStream {
  /** Returns the next bytes, which are valid until the next read; null at the end. @throws {Error} if TLS has failed. */
  read(): Promise<Uint8Array | null>;
  /** Queues the bytes, which must not change later. Never throws. */
  write(bytes: Uint8Array): void;
  /** Closes the connection at once. Idempotent. */
  close(): void;
}

export interface TlsOptions {
  /** The name or the IP address that the server's certificate must have. */
  readonly host: string;
  /** True to accept every certificate. */
  readonly skipsVerify: boolean;
  /** The trusted CA certificates, in PEM format. Defaults to the runtime's list. */
  readonly authorities?: string;
}
