/** A client that connects to a running agent and offers the same methods as the library's `Member` class. */
import { NO_BYTES } from "../base/bytes.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { EventRecord, RpcClient } from "../rpc/rpc_client.ts";
import { RpcError } from "../rpc/rpc_error.ts";
import { USER_EVENT_BYTES_LIMIT } from "../serf/options.ts";
import { agentLocator } from "./agent_locator.ts";
import { AgentLink, clientClosed } from "./agent_link.ts";
import { AgentQueries } from "./agent_queries.ts";
import { AgentStreams } from "./agent_streams.ts";
import { Answers } from "./answers.ts";
import { Calls } from "./calls.ts";
import type {
  Answer,
  CallOptions,
  CallOptionsOrIndex,
  ClusterEvent,
  ExtendedCluster,
  MemberInfo,
  QueryOptions,
  Question,
  Reply,
  RequestOptions,
} from "./cluster.ts";
import { coded } from "./error_codes.ts";
import { SerfError } from "./errors.ts";
import { EVENT_FILTER, eventsOf, questionOf } from "./event_record.ts";
import { EventStreams } from "./event_streams.ts";
import { hostPlatform } from "./host_platform.ts";
import { createLogger } from "./library_log.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import { memberInfo } from "./member_events.ts";
import type { Log } from "./member_options.ts";
import { checkOptions, toTags } from "./option_checks.ts";
import { checkName, keptPayload } from "./payload.ts";
import { checkQueryName } from "./query_options.ts";
import { type RetainedEvent, retainedEvent, type RetainingCluster } from "./retained.ts";
import { abortable, closeLater, signalOf } from "./signals.ts";
import type { Stats } from "./stats.ts";
import { type Hints, isAlone, statsOf } from "./stats_report.ts";

/**
 * Options for {@linkcode Client.connect}. All are optional. `signal` only aborts the initial connection attempt.
 *
 * @example
 * ```ts
 * import type { ClientOptions } from "serf-agent";
 *
 * const options: ClientOptions = { address: "unix:/run/serf/rpc.sock", authKey: "secret" };
 * ```
 */
export interface ClientOptions extends CallOptions {
  /**
   * The RPC address of the agent: `host:port` or `unix:PATH`.
   * @default {the address of the agent that uses `SERF_TOKEN_DIR` if that directory exists, else "127.0.0.1:7373"}
   */
  readonly address?: string | undefined;
  /**
   * The name of a cluster on this host, as in `serf members -cluster`. Use this instead of `address`.
   * @default {the value of `SERF_CLUSTER`, unless `address` is set}
   */
  readonly cluster?: string | undefined;
  /**
   * A token that the agent accepts, such as its `rpc_auth` value. Pass "" to send no token.
   * @default {the current user's token in `SERF_TOKEN_DIR` or `/run/serf`, if the agent uses `token_dir`}
   */
  readonly authKey?: string | undefined;
  /**
   * Receives log messages, such as a warning that the agent is unreachable.
   * @default {`console.error`, but only for application errors such as a handler that throws}
   */
  readonly log?: Log | undefined;
}

/**
 * Connects to an agent using the given platform.
 * @internal
 */
export let connectClient: (options: ClientOptions, platform: LibraryPlatform) => Promise<Client>;

/**
 * A connection to a running Serf agent. HashiCorp's agent is also supported.
 *
 * If the connection drops, the client reconnects with exponential backoff. In the meantime, calls wait up to 5 seconds
 * for the connection. After a reconnect, each event stream resumes with a `members` event.
 *
 * @example
 * ```ts
 * import { Client } from "serf-agent";
 *
 * const client = await Client.connect({ address: "127.0.0.1:7373" });
 * for (const { name, status } of await client.members()) console.log(name, status);
 * client.close();
 * ```
 */
export class Client implements ExtendedCluster, RetainingCluster {
  static {
    // Defined inside the class because the constructor is private.
    connectClient = async (options, platform) => {
      checkOptions(options, {
        address: "string",
        cluster: "string",
        authKey: "string",
        log: "function",
        signal: "object",
      });
      const client = new Client(platform, createLogger(options.log));
      const locate = agentLocator(options, platform.tokenHost);
      client.#link = await AgentLink.open(
        platform,
        locate,
        options.authKey,
        client.#listener,
        options.signal,
      );
      return client;
    };
  }

  /**
   * Connects to an agent.
   * @throws {Error} if the agent is unreachable or rejects the token.
   */
  static async connect(options: ClientOptions = {}): Promise<Client> {
    return await abortable(
      options,
      async () => await connectClient(options, await hostPlatform()),
      closeLater,
    );
  }

  #link!: AgentLink;
  readonly #logger: Logger;
  readonly #agentStreams = new AgentStreams();
  readonly #streams = new EventStreams((signal) => this.#listWhenConnected(signal));
  readonly #answers: Answers;
  readonly #queries: AgentQueries;
  readonly #calls: Calls;
  #messagesSent = 0;
  /** The tags passed to each {@linkcode setTags} call that is still in progress. */
  readonly #settingTags = new Set<ReadonlyMap<string, string>>();
  readonly #listener = {
    onReconnected: (client: RpcClient) => {
      this.#agentStreams.onReconnected(client);
      this.#streams.signalGap();
      this.#logger.log(LogLevel.info, "library: Reconnected to the agent");
    },
    onLost: (reason: Error) => this.#queries.onLost(reason),
    onFault: (text: string) => this.#logger.log(LogLevel.warn, `library: ${text}`),
  };

  private constructor(platform: LibraryPlatform, logger: Logger) {
    this.#logger = logger;
    this.#answers = new Answers(platform.clock, logger);
    this.#queries = new AgentQueries(platform.clock, logger);
    this.#calls = new Calls(
      platform.clock,
      (call, results) => void this.#queries.send(this.#link, call, results),
    );
  }

  /** The name of the agent. It can change when the agent restarts. */
  get name(): string {
    return this.#link.name;
  }

  members(options?: CallOptions): Promise<readonly MemberInfo[]> {
    return this.#call(options, listMembers);
  }

  events(options?: CallOptions): AsyncIterableIterator<ClusterEvent> {
    this.#checkOpen();
    const signal = signalOf(options);
    if (this.#streams.size === 0) {
      const onRefused = (reason: string) =>
        this.#streams.end(new SerfError("SERF_REFUSED", `The agent sends no events: ${reason}`));
      const onRecord = (record: EventRecord) => {
        for (const event of eventsOf(record)) this.#streams.push(event);
      };
      const onGap = () => this.#streams.signalGap();
      this.#agentStreams.add(EVENT_FILTER, { onRecord, onGap, onRefused }, this.#link.client);
    }
    return this.#streams.open(signal, () => {
      if (this.#streams.size === 0) this.#agentStreams.remove(EVENT_FILTER, this.#link.client);
    });
  }

  async emit(name: string, payload?: string | Uint8Array, options?: CallOptionsOrIndex): Promise<void> {
    checkName(name);
    const event = { name, payload: keptPayload(payload), coalesce: false };
    const advice = `The option "user_event_size_limit" of the agent allows up to ${USER_EVENT_BYTES_LIMIT}`;
    await this.#call(options, (client) => client.event(event).then(() => this.#messagesSent++), advice);
  }

  /** See {@linkcode RetainingCluster.retain}. */
  async retain(name: string, payload?: string | Uint8Array, options?: CallOptions): Promise<void> {
    checkName(name);
    const bytes = keptPayload(payload);
    await this.#call(options, (client) => client.retain(name, bytes));
  }

  /** See {@linkcode RetainingCluster.retained}. */
  retained(options?: CallOptions): Promise<readonly RetainedEvent[]> {
    return this.#call(options, async (client) => (await client.retained()).map(retainedEvent));
  }

  /** See {@linkcode RetainingCluster.deleteRetained}. */
  async deleteRetained(name: string, options?: CallOptions): Promise<boolean> {
    checkName(name);
    return await this.#call(options, (client) => client.deleteRetained(name));
  }

  query(
    name: string,
    payload?: string | Uint8Array,
    options: QueryOptions = {},
  ): AsyncIterableIterator<Answer> {
    return this.#calls.query(name, payload, options);
  }

  request(
    member: string,
    name: string,
    payload?: string | Uint8Array,
    options: RequestOptions = {},
  ): Promise<Answer> {
    return this.#calls.request(member, name, payload, options);
  }

  answer(name: string, answer: (question: Question) => Reply | Promise<Reply>): () => void {
    this.#checkOpen();
    checkQueryName(name);
    if (name.includes(",")) throw new Error("A client cannot answer queries with a comma in their name");
    const remove = this.#answers.add(name, answer);
    const filter = `query:${name}`;
    const onRefused = (reason: string) => {
      this.#logger.log(
        LogLevel.error,
        `library: The agent refused the subscription to the query "${name}": ${reason}`,
      );
    };
    const onRecord = (record: EventRecord, client: RpcClient) => this.#respond(record, client);
    this.#agentStreams.add(filter, { onRecord, onRefused }, this.#link.client);
    return () => {
      if (remove()) this.#agentStreams.remove(filter, this.#link.client);
    };
  }

  /**
   * Replaces all of the agent's tags, except those set by its health checks. The change is lost when the agent
   * restarts, unless the agent uses a `tags_file`.
   */
  async setTags(tags: Readonly<Record<string, string>>, options?: CallOptionsOrIndex): Promise<void> {
    const set = toTags(tags);
    // Collect the tag names from any setTags() calls that are still in progress. This call must replace those tags too,
    // even if the agent has not applied them yet.
    const unread = [...this.#settingTags].flatMap((earlier) => [...earlier.keys()]);
    this.#settingTags.add(set);
    const forget = () => this.#settingTags.delete(set);
    let setting: Promise<void> | undefined;
    // Aborting does not stop a request that was already sent, so keep tracking these tags until the request finishes.
    await this.#call(options, (client) => {
      setting = replaceTags(client, set, unread);
      return setting;
    }).finally(() => void Promise.resolve(setting).then(forget, forget));
  }

  stats(options?: CallOptions): Promise<Stats> {
    return this.#call(options, async (client) => {
      const [sections, members] = await Promise.all([client.stats(), listMembers(client)]);
      // Only request a status report from our own agent. HashiCorp's agent would close the connection.
      const hasReport = sections.get("runtime")?.get("version")?.startsWith("deno");
      const hints = hasReport && isAlone(this.name, members) ? await readHints(client) : {};
      const traffic = {
        calls: this.#calls,
        answers: this.#answers,
        streams: this.#streams,
        messagesSent: this.#messagesSent,
      };
      return statsOf(this.name, Object.fromEntries(sections.get("serf") ?? []), members, hints, traffic);
    });
  }

  close(): void {
    if (this.#link.isClosed) return;
    this.#link.close();
    this.#calls.close(clientClosed());
    this.#streams.end();
  }

  /** Closes the client. */
  [Symbol.asyncDispose](): Promise<void> {
    return Promise.resolve(this.close());
  }

  #checkOpen(): void {
    if (this.#link.isClosed) throw clientClosed();
  }

  #call<T>(
    options: CallOptions | undefined,
    work: (client: RpcClient) => Promise<T>,
    sizeAdvice = "",
  ): Promise<T> {
    return abortable(
      options,
      (signal) => this.#link.ask(work, signal).catch((error) => Promise.reject(coded(error, sizeAdvice))),
    );
  }

  #respond(record: EventRecord, client: RpcClient): void {
    const id = record.get("ID");
    if (typeof id !== "number") return;
    void this.#answers.handle(questionOf(record), {
      respond: (reply) => client.respond(id, reply),
      decline(reason) {
        // Agents that omit the `Request` field do not support declining a query. Send nothing to these agents, because
        // they would treat the refusal as an empty answer.
        if (!record.has("Request")) return;
        client.respond(id, NO_BYTES, reason).catch(() => {
          // Ignore the error. Either the query has finished or the connection was closed.
        });
      },
    });
  }

  /** Fetches the member list for an event stream. Keeps retrying while the agent is unreachable. */
  async #listWhenConnected(signal: AbortSignal | undefined): Promise<readonly MemberInfo[]> {
    for (;;) {
      try {
        return await this.members({ signal });
      } catch (error) {
        if (error instanceof RpcError || this.#link.isClosed || signal?.aborted) throw error;
      }
    }
  }
}

async function listMembers(client: RpcClient): Promise<MemberInfo[]> {
  return (await client.members()).map((member) => memberInfo({ ...member, ip: member.addr }, member.status));
}

async function readHints(client: RpcClient): Promise<Hints> {
  const { joinFault, undecryptable } = await client.report();
  return { joinFault: joinFault?.error, hasMetOtherKey: undecryptable.length > 0 };
}

/**
 * Replaces all of the agent's tags. The RPC protocol can only set and remove individual tags, so this function reads
 * the current tags first.
 * @param unread the names of tags from unfinished `setTags()` calls. These tags are replaced too.
 */
async function replaceTags(
  client: RpcClient,
  tags: ReadonlyMap<string, string>,
  unread: readonly string[],
): Promise<void> {
  const [stats, members] = await Promise.all([client.stats(), client.members()]);
  const name = stats.get("agent")?.get("name");
  const old = members.find((member) => member.name === name)?.tags ?? new Map<string, string>();
  // Keep the tags that health checks set, because the agent refuses to remove them.
  const stays = (key: string) => tags.has(key) || stats.get("check_tags")?.has(key) === true;
  await client.setTags(tags, [...new Set([...old.keys(), ...unread])].filter((key) => !stays(key)));
}
