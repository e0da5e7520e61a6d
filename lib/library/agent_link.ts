/** Keeps a client connected to an agent by reconnecting whenever the connection drops. */
import { waitAtMost } from "../support/timing.ts";
import { errorText } from "../base/error_text.ts";
import { Timer } from "../base/timer_heap.ts";
import { connectWithFoundToken, type TokenHost } from "../rpc/local_login.ts";
import { clustersInsteadOf, hasServiceUnit } from "../rpc/named_agent.ts";
import type { AgentLocator } from "./agent_locator.ts";
import { CLIENT_CLOSED, RpcClient } from "../rpc/rpc_client.ts";
import { RpcError, RpcErrorText } from "../rpc/rpc_error.ts";
import { SerfError } from "./errors.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import { onAbort } from "./signals.ts";

/**
 * The initial and maximum delays between reconnect attempts. The delay doubles after each failure. The maximum is
 * shorter than {@linkcode WAIT_MS_MAX}, so at least one attempt is made before a waiting request times out.
 */
const PAUSE_MS_FIRST = 100;
const PAUSE_MS_MAX = 2_000;
/** The maximum time that a request waits for a connection. */
const WAIT_MS_MAX = 5_000;
/** How long to wait for the agent's response before treating the connection as broken. */
const ANSWER_MS_MAX = 15_000;
/** The interval between keepalive requests. They are needed because a dead host never closes its connections. */
const CHECK_INTERVAL_MS = 30_000;

export function clientClosed(): SerfError {
  return new SerfError("SERF_CLOSED", "The client is closed");
}

export interface LinkListener {
  /** Called after each reconnect, but not for the first connection. */
  onReconnected(client: RpcClient): void;
  /** Called when the connection drops. */
  onLost(reason: Error): void;
  /**
   * Called when a connection error differs from the previous error. `text` is the error message to report for failed
   * requests.
   */
  onFault(text: string): void;
}

/**
 * A connection that reconnects automatically.
 * ```
 * connected  --connection lost--> waiting
 * waiting    --delay elapsed----> connecting
 * connecting --success----------> connected
 * connecting --failure----------> waiting
 * any state  --close()----------> closed
 * ```
 */
export class AgentLink {
  /** The name of the agent, as of the last login. */
  name = "";
  readonly #platform: LibraryPlatform;
  readonly #locate: AgentLocator;
  /** The address used for the last connection attempt. */
  #address = "";
  readonly #authKey: string | undefined;
  readonly #listener: LinkListener;
  #client: RpcClient | undefined = undefined;
  /** The most recently opened connection, which may still be logging in. */
  #newest: RpcClient | undefined = undefined;
  /** The error message for requests made while disconnected. */
  #fault = "";
  /** Resolves when the link reconnects or is closed. */
  #changed!: Promise<void>;
  #resolveChanged!: () => void;
  #wake = new Timer(() => {});
  readonly #check = new Timer(() => this.#checkConnection());
  readonly #closing = new AbortController();

  /**
   * Opens the initial connection.
   * @throws {Error} with a one-line message that tells the user what to do.
   */
  static async open(
    platform: LibraryPlatform,
    locate: AgentLocator,
    authKey: string | undefined,
    listener: LinkListener,
    signal: AbortSignal | undefined,
  ): Promise<AgentLink> {
    const link = new AgentLink(platform, locate, authKey, listener);
    link.#client = await link.#connect().finally(onAbort(signal, () => link.close()));
    void link.#renew(link.#client);
    platform.clock.arm(link.#check, CHECK_INTERVAL_MS);
    return link;
  }

  private constructor(
    platform: LibraryPlatform,
    locate: AgentLocator,
    authKey: string | undefined,
    listener: LinkListener,
  ) {
    this.#platform = platform;
    this.#locate = locate;
    this.#authKey = authKey;
    this.#listener = listener;
    this.#expectChange();
  }

  /** The current connection, or undefined while disconnected. */
  get client(): RpcClient | undefined {
    return this.#client;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /**
   * Sends a request. If the connection is down, waits for a reconnect first.
   * @param signal cancels the request if it has not been sent yet.
   * @throws {RpcError} if the agent returns an error.
   * @throws {SerfError} if the agent is unreachable or does not answer.
   */
  async ask<T>(request: (client: RpcClient) => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.#client === undefined && !this.isClosed) {
      await waitAtMost(this.#platform.clock, this.#changed, WAIT_MS_MAX);
    }
    if (signal?.aborted) throw signal.reason;
    if (this.isClosed) throw clientClosed();
    if (this.#client === undefined) throw new SerfError("SERF_AGENT_UNREACHABLE", this.#fault);
    return await this.#answer(this.#client, request);
  }

  /** Closes the connection and stops reconnecting. Safe to call more than once. */
  close(): void {
    this.#closing.abort();
    this.#platform.clock.disarm(this.#wake);
    this.#platform.clock.disarm(this.#check);
    this.#newest?.close();
    this.#client = undefined;
    this.#resolveChanged();
  }

  /** Sends a request, and closes the connection if the request times out. */
  async #answer<T>(client: RpcClient, request: (client: RpcClient) => Promise<T>): Promise<T> {
    const { clock } = this.#platform;
    const late = new Timer(() => client.close());
    clock.arm(late, ANSWER_MS_MAX);
    try {
      return await request(client);
    } catch (error) {
      throw error instanceof RpcError && error.message === CLIENT_CLOSED ? this.#lost() : error;
    } finally {
      clock.disarm(late);
    }
  }

  #checkConnection(): void {
    this.#platform.clock.arm(this.#check, CHECK_INTERVAL_MS);
    if (this.#client === undefined) return;
    this.#answer(this.#client, (client) => client.stats()).catch(() => {
      // Ignore the error. If the connection is broken, #renew() opens a new one.
    });
  }

  #lost(): Error {
    const text = `The connection to the agent at ${this.#address} has ended before the answer`;
    return new SerfError(this.isClosed ? "SERF_CLOSED" : "SERF_AGENT_UNREACHABLE", text);
  }

  #report(fault: string): void {
    if (fault !== this.#fault) this.#listener.onFault(fault);
    this.#fault = fault;
  }

  #expectChange(): void {
    this.#changed = new Promise((resolve) => {
      this.#resolveChanged = resolve;
    });
  }

  async #renew(first: RpcClient): Promise<void> {
    for (let client: RpcClient | undefined = first; client !== undefined;) {
      await client.closed;
      if (this.isClosed) return;
      this.#client = undefined;
      this.#expectChange();
      this.#listener.onLost(this.#lost());
      this.#report(`The connection to the agent at ${this.#address} has ended`);
      client = await this.#reconnect();
      if (client === undefined || this.isClosed) return;
      this.#client = client;
      this.#fault = "";
      this.#resolveChanged();
      this.#listener.onReconnected(client);
    }
  }

  /** Retries with exponential backoff until connected. Returns undefined if the link is closed in the meantime. */
  async #reconnect(): Promise<RpcClient | undefined> {
    for (let pauseMs = PAUSE_MS_FIRST;; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      await new Promise<void>((resolve) => {
        this.#wake = new Timer(resolve);
        this.#platform.clock.arm(this.#wake, pauseMs);
      });
      try {
        return await this.#connect();
      } catch (error) {
        if (!this.isClosed) this.#report(errorText(error));
      }
      if (this.isClosed) return undefined;
    }
  }

  /** Opens a connection. Token files are reread each time, because an agent generates new tokens whenever it starts. */
  #dial(tokenHost: TokenHost | undefined): Promise<RpcClient> {
    const platform = this.#platform;
    const { signal } = this.#closing;
    if (this.#authKey === undefined && tokenHost !== undefined) {
      return connectWithFoundToken(platform, tokenHost, this.#address, signal);
    }
    return RpcClient.connect(platform, this.#address, this.#authKey ?? "", signal);
  }

  async #connect(): Promise<RpcClient> {
    const { address, host } = this.#locate();
    this.#address = address;
    const client = await this.#dial(host).catch((error) => {
      const running = host && clustersInsteadOf(address, host);
      const first = host && hasServiceUnit(host) ? 'Run "systemctl status serf"' : 'Start "serf agent"';
      const advice = running
        ? `Set "cluster" to one of the clusters that run here: ${running}`
        : `${first} there, or set "address" to host:port or unix:PATH`;
      throw new SerfError(
        "SERF_AGENT_UNREACHABLE",
        `No agent answers at ${address} (${errorText(error)}). ${advice}`,
        { cause: error },
      );
    });
    this.#newest = client;
    try {
      if (this.isClosed) throw this.#lost();
      await this.#answer(client, async () => {
        await client.accepted;
        // Fetch the agent's name. This also verifies the login, because the agent does not complain about a missing
        // token until the first request.
        this.name = (await client.stats()).get("agent")?.get("name") ?? "";
      });
      return client;
    } catch (error) {
      client.close();
      if (!(error instanceof RpcError)) {
        const text =
          `${address} has ended the connection during the login. Is it the RPC address of an agent?`;
        throw new SerfError("SERF_AGENT_UNREACHABLE", text, { cause: error });
      }
      const isKey = error.message === RpcErrorText.authRequired ||
        error.message === RpcErrorText.invalidToken;
      const what = isKey
        ? 'refuses the login: set "authKey" to one of its tokens'
        : `fails: ${errorText(error)}`;
      throw new SerfError("SERF_REFUSED", `The agent at ${address} ${what}`, { cause: error });
    }
  }
}
