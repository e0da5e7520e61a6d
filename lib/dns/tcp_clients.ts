/** Serves DNS over TCP (RFC 7766). A connection can carry any number of queries, each with a two-byte length prefix. */
import { Address } from "../base/address.ts";
import { concatBytes, NO_BYTES, readUint } from "../base/bytes.ts";
import { splitHostPort } from "../base/host_port.ts";
import { HostQuota, type QuotaUser } from "../base/host_quota.ts";
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { ServiceSockets, StreamConnection } from "../platform/platform.ts";

/** The time in which a client must read a reply and send the whole next query. */
const IDLE_MS = 10_000;
/** A longer query ends its connection. Real ones have less than 512 bytes. */
const QUERY_BYTES_MAX = 4_096;

export interface TcpService {
  /** False if the host is not allowed to send queries. */
  admits(from: Address): boolean;
  /** True while queries are waiting for {@linkcode loading}. */
  isLoading(): boolean;
  /** @returns undefined if a query can be answered now, or else a promise for the time to ask again. */
  loading(): Promise<void> | undefined;
  /** @returns the reply, which is valid until the next call; undefined to close the connection. */
  answer(request: Uint8Array): Uint8Array | undefined;
  /** A connection was closed because of a limit. */
  onOverLimit(): void;
  /** An internal error has ended a connection. */
  onFault(error: unknown): void;
}

export class TcpClients {
  readonly #sockets: ServiceSockets;
  readonly #clock: Clock;
  readonly #service: TcpService;
  readonly #socketsMax: number;
  readonly #quota: HostQuota<QuotaUser>;
  /** At most `socketsMax` entries. A closed connection stays here until its socket is free. */
  readonly #connections = new Set<StreamConnection>();

  /** @param socketsMax half of them are for clients. The others are for closed connections, until their sockets are free. */
  constructor(sockets: ServiceSockets, clock: Clock, socketsMax: number, service: TcpService) {
    this.#sockets = sockets;
    this.#clock = clock;
    this.#service = service;
    this.#socketsMax = socketsMax;
    this.#quota = new HostQuota(Math.ceil(socketsMax / 2));
  }

  /** Accepts clients until {@linkcode close}. */
  async run(): Promise<void> {
    while (true) {
      // New clients wait in the kernel's backlog, where they don't count against the limit.
      if (this.#service.isLoading()) await this.#service.loading();
      const next = await this.#sockets.listener.accept();
      if (next === null) return;
      this.#serve(next).catch(this.#service.onFault);
    }
  }

  /** Stops listening, and closes all connections. Idempotent. */
  close(): void {
    this.#sockets.listener.close();
    for (const connection of this.#connections) connection.close();
  }

  #delay(connection: StreamConnection): Promise<void> | undefined {
    return connection.isClosed ? undefined : this.#sockets.overdueYield() ?? this.#service.loading();
  }

  async #serve(connection: StreamConnection): Promise<void> {
    const from = Address.fromHost(splitHostPort(connection.remote).host, 0);
    if (!this.#service.admits(from)) return connection.close();
    const onEvicted = () => {
      this.#service.onOverLimit();
      connection.close();
    };
    const user = { host: from.host, onEvicted };
    if (this.#connections.size >= this.#socketsMax || !this.#quota.set(user, 1)) return onEvicted();
    const idle = new Timer(() => connection.close());
    this.#connections.add(connection);
    try {
      this.#clock.arm(idle, IDLE_MS);
      for await (const request of requestsOf(connection, onEvicted)) {
        for (let delay = this.#delay(connection); delay; delay = this.#delay(connection)) await delay;
        if (connection.isClosed) break;
        // A reload may have changed the allowed networks.
        const reply = this.#service.admits(from) ? this.#service.answer(request) : undefined;
        if (reply === undefined) break;
        this.#clock.arm(idle, IDLE_MS);
        this.#quota.touch(user);
        connection.write(Uint8Array.of(reply.length >> 8, reply.length));
        connection.write(reply);
        // Wait, so that at most one reply is queued for a client that is not reading.
        await connection.drained();
      }
    } finally {
      this.#clock.disarm(idle);
      this.#quota.set(user, 0);
      connection.close();
      await connection.released();
      this.#connections.delete(connection);
    }
  }
}

/** Splits a stream into its messages, until the connection ends. */
async function* requestsOf(connection: StreamConnection, onTooLong: () => void): AsyncGenerator<Uint8Array> {
  for (let unread = NO_BYTES; !connection.isClosed;) {
    const length = unread.length < 2 ? 0 : readUint(unread, 0, 2);
    if (length > QUERY_BYTES_MAX) return onTooLong();
    if (unread.length >= 2 + length) {
      yield unread.subarray(2, 2 + length);
      unread = unread.subarray(2 + length);
      continue;
    }
    const bytes = await connection.read();
    if (bytes === null) return;
    unread = concatBytes([unread, bytes]);
  }
}
