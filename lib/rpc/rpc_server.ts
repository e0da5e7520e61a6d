/** The agent's RPC server. It accepts client connections and runs a session for each one. */
import type { AccessTokens } from "../access/access_tokens.ts";
import type { Clock } from "../base/ports.ts";
import type { StreamConnection, StreamListener } from "../platform/platform.ts";
import { chooseEvicted } from "./client_eviction.ts";
import type { RpcCommand } from "./commands.ts";
import type { RpcBackend } from "./rpc_backend.ts";
import { RpcContext, type RpcCounters } from "./rpc_context.ts";
import { SERVED_COMMANDS } from "./rpc_handlers.ts";
import { RpcSession, type ServedCommand } from "./rpc_session.ts";

/**
 * Reserves 1 in 16 connection slots for unauthenticated clients. This gives new clients time to log in even when the
 * server is full. See client_eviction.ts.
 */
const CLIENTS_PER_UNAUTHENTICATED = 16;

export interface RpcServerOptions {
  readonly access: AccessTokens;
  /**
   * The maximum number of connections, including closed ones that still hold system resources. When the server is full,
   * it evicts an existing client to make room for each new one (see client_eviction.ts). The server may briefly exceed
   * the limit by a few connections.
   */
  readonly clientsMax: number;
  /** The commands that the server supports. @default {all} */
  readonly commands?: readonly RpcCommand[];
}

export class RpcServer {
  readonly #listener: StreamListener;
  readonly #options: RpcServerOptions;
  readonly #context: RpcContext;
  readonly #commands: ReadonlyMap<string, ServedCommand>;
  readonly #sessions = new Set<RpcSession>(); // At most `clientsMax` entries.
  /** The number of closed connections that still use system resources. */
  #unreleased = 0;

  /** @param listener the listening socket. Closing the server also closes the listener. */
  constructor(backend: RpcBackend, clock: Clock, listener: StreamListener, options: RpcServerOptions) {
    this.#listener = listener;
    this.#options = options;
    this.#context = new RpcContext(backend, clock, options.access);
    const only = options.commands?.map((name) => [name, SERVED_COMMANDS.get(name)!] as const);
    this.#commands = only === undefined ? SERVED_COMMANDS : new Map(only);
    options.access.onReplaced(() => {
      for (const session of this.#sessions) session.onTokensReplaced();
    });
  }

  /** The number of clients, including closed connections that still use system resources. */
  get clientCount(): number {
    return this.#sessions.size + this.#unreleased;
  }

  get counters(): Readonly<RpcCounters> {
    return this.#context.counters;
  }

  start(): void {
    void this.#acceptAll();
  }

  /** Stops listening and closes all connections. Unsent replies are lost. Idempotent. */
  close(): void {
    this.#listener.close();
    for (const session of this.#sessions) session.close();
  }

  async #acceptAll(): Promise<void> {
    for (
      let client = await this.#listener.accept();
      client !== null;
      client = await this.#listener.accept()
    ) {
      if (this.#makeRoom()) void this.#serve(client);
      else this.#refuse(client);
    }
  }

  /**
   * Disconnects clients until there is room for one more.
   * @returns false if every slot is taken by a closed connection that still holds system resources.
   */
  #makeRoom(): boolean {
    const { clientsMax } = this.#options;
    while (this.clientCount >= clientsMax) {
      const session = chooseEvicted(this.#sessions, Math.floor(clientsMax / CLIENTS_PER_UNAUTHENTICATED));
      if (session === undefined) return false;
      this.#context.counters.clientsRefused++;
      this.#context.log.evicted(session.remote, this.#sessions.size);
      session.close();
      this.#sessions.delete(session);
    }
    return true;
  }

  async #serve(client: StreamConnection): Promise<void> {
    this.#context.counters.clientsAccepted++;
    this.#context.backend.metrics.counter("agent.ipc.accept", 1);
    this.#context.log.accepted(client.remote);
    const session = new RpcSession(this.#context, this.#commands, client);
    this.#sessions.add(session);
    await session.run();
    this.#sessions.delete(session);
    // A closed connection may still hold a file descriptor and memory, so keep counting it until both are released.
    this.#unreleased++;
    await client.released();
    this.#unreleased--;
  }

  #refuse(client: StreamConnection): void {
    this.#context.counters.clientsRefused++;
    this.#context.log.refused(client.remote, this.#unreleased);
    client.close();
  }
}
