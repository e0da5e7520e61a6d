/** One connection to an agent. It connects on the first request, and reconnects on demand if the connection closes. */
import type { Clock } from "../base/ports.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { isUnsupported } from "../rpc/rpc_error.ts";
import { HttpError } from "./http_error.ts";

/** The kind of agent is tracked per connection, because the next connection may reach a different agent. */
interface Connection {
  readonly client: RpcClient;
  /** True if the agent rejected a command that HashiCorp's agents lack. */
  readonly isForeign: boolean;
}

export class RpcLine {
  readonly #connect: () => Promise<RpcClient>;
  readonly #clock: Pick<Clock, "wallMs">;
  #connection: Promise<Connection> | undefined;

  constructor(connect: () => Promise<RpcClient>, clock: Pick<Clock, "wallMs">) {
    this.#connect = connect;
    this.#clock = clock;
  }

  close(): void {
    this.#connection?.then(({ client }) => client.close(), () => {});
  }

  /** Calls `ask`, or `instead` if the agent is HashiCorp's. */
  async ask<T>(
    ask: (client: RpcClient) => Promise<T>,
    instead: (client: RpcClient, wallMs: number) => Promise<T> = refuse,
  ): Promise<T> {
    const connection = this.#connected();
    const { client, isForeign } = await connection;
    if (isForeign) return instead(client, this.#clock.wallMs());
    try {
      return await ask(client);
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      // The agent disconnects after an unknown command. Reconnect now, and mark only the new connection.
      if (this.#connection === connection || this.#connection === undefined) this.#open(true);
      client.close();
      return await this.ask(ask, instead);
    }
  }

  async client(): Promise<RpcClient> {
    return (await this.#connected()).client;
  }

  #connected(): Promise<Connection> {
    return this.#connection ?? this.#open(false);
  }

  #open(isForeign: boolean): Promise<Connection> {
    const connection = this.#connect().then(async (client) => {
      await client.accepted;
      return { client, isForeign };
    });
    const forget = () => {
      if (this.#connection === connection) this.#connection = undefined;
    };
    connection.then(({ client }) => client.closed.then(forget), forget);
    this.#connection = connection;
    return connection;
  }
}

function refuse(): never {
  throw new HttpError(
    501,
    "This agent does not support the request. If it is HashiCorp's agent, connect to another one.",
  );
}
