/** A client of a running agent, with the same methods as a member. */
import { FilterCheck } from "../agent/regex/filter_check.ts";
import { CLIENT_LIMITS } from "../agent/regex/re2_engine.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { RpcError } from "../rpc/rpc_error.ts";
import { USER_EVENT_BYTES_LIMIT } from "../serf/options.ts";
import { AgentLink } from "./agent_link.ts";
import { AgentStreams } from "./agent_streams.ts";
import { Answers } from "./answers.ts";
import { AsyncQueue } from "./async_queue.ts";
import type { Answer, Cluster, ClusterEvent, MemberInfo, QueryOptions, Question, Reply } from "./cluster.ts";
import { coded } from "./error_codes.ts";
import { EVENT_FILTER, eventsOf, questionOf } from "./event_record.ts";
import { EventStreams } from "./event_streams.ts";
import { hostPlatform } from "./host_platform.ts";
import { createLogger } from "./library_log.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import { memberInfo } from "./member_events.ts";
import type { Log } from "./member_options.ts";
import { checkOptions, toTags } from "./option_checks.ts";
import { checkName, optionalPayload, payloadText } from "./payload.ts";
import { checkQueryName, noAnswers, toQueryParams } from "./query_options.ts";

const NS_PER_MS = 1_000_000;

/**
 * The options of {@linkcode Client.connect}. All are optional.
 *
 * @example
 * ```ts
 * import type { ClientOptions } from "serf-agent";
 *
 * const options: ClientOptions = { address: "unix:/run/serf/rpc.sock", authKey: "secret" };
 * ```
 */
export interface ClientOptions {
  /** The RPC address of the agent: `host:port` or `unix:PATH`. @default {"127.0.0.1:7373"} */
  readonly address?: string | undefined;
  /** A token of the agent, if it has one (`rpc_auth`). */
  readonly authKey?: string | undefined;
  /**
   * Receives the log, for example if the agent is away.
   * @default {`console.error` for mistakes only, such as an answer that throws}
   */
  readonly log?: Log | undefined;
}

/**
 * Connects to an agent on any platform.
 * @internal
 */
export let connectClient: (options: ClientOptions, platform: LibraryPlatform) => Promise<Client>;

/**
 * A connection to a running agent, ours or HashiCorp's. If it ends, the client connects again, with growing pauses. Then
 * each stream continues with a `members` event. Requests wait for a connection, at most 5 seconds.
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
export class Client implements Cluster {
  static {
    // Only this class can call its constructor.
    connectClient = async (options, platform) => {
      checkOptions(options, { address: "string", authKey: "string", log: "function" });
      const client = new Client(platform, createLogger(options.log));
      const { address = "127.0.0.1:7373", authKey = "" } = options;
      client.#link = await AgentLink.open(platform, address, authKey, client.#listener);
      return client;
    };
  }

  /** Connects to an agent. @throws {Error} if there is none, or if it refuses the key. */
  static async connect(options: ClientOptions = {}): Promise<Client> {
    return await connectClient(options, await hostPlatform());
  }

  #link!: AgentLink;
  readonly #logger: Logger;
  readonly #agentStreams = new AgentStreams();
  readonly #streams = new EventStreams(() => this.#listWhenConnected());
  readonly #answers: Answers;
  readonly #expressions: FilterCheck;
  /** The tags of the running calls of {@linkcode setTags}. */
  readonly #settingTags = new Set<ReadonlyMap<string, string>>();
  /** The running queries. They end with the connection. */
  readonly #queries = new Set<AsyncQueue<Answer>>();
  readonly #listener = {
    onReconnected: (client: RpcClient) => {
      this.#agentStreams.onReconnected(client);
      this.#streams.markGap();
      this.#logger.log(LogLevel.info, "library: The agent answers again");
    },
    onLost: (reason: Error) => this.#endQueries(reason),
    onFault: (text: string) => this.#logger.log(LogLevel.warn, `library: ${text}`),
  };

  private constructor(platform: LibraryPlatform, logger: Logger) {
    this.#logger = logger;
    this.#answers = new Answers(platform.clock, logger);
    // HashiCorp's agents accept longer expressions. An agent of this program applies its own limits.
    this.#expressions = new FilterCheck(platform.clock, CLIENT_LIMITS);
  }

  async members(): Promise<readonly MemberInfo[]> {
    const members = await this.#link.ask((client) => client.members());
    return members.map((member) => memberInfo({ ...member, ip: member.addr }, member.status));
  }

  events(): AsyncIterableIterator<ClusterEvent> {
    this.#checkOpen();
    if (this.#streams.size === 0) {
      const onRefused = (reason: string) =>
        this.#streams.end(new Error(`The agent sends no events: ${reason}`));
      const onRecord = (record: Parameters<typeof eventsOf>[0]) => {
        for (const event of eventsOf(record)) this.#streams.push(event);
      };
      const onGap = () => this.#streams.markGap();
      this.#agentStreams.add(EVENT_FILTER, { onRecord, onGap, onRefused }, this.#link.client);
    }
    return this.#streams.open(() => {
      if (this.#streams.size === 0) this.#agentStreams.remove(EVENT_FILTER, this.#link.client);
    });
  }

  async emit(name: string, payload?: string | Uint8Array): Promise<void> {
    checkName(name);
    const event = { name, payload: optionalPayload(payload), coalesce: false };
    await this.#link.ask((client) => client.event(event)).catch((error) => {
      throw coded(
        error,
        `The option "user_event_size_limit" of the agent allows up to ${USER_EVENT_BYTES_LIMIT}`,
      );
    });
  }

  query(
    name: string,
    payload?: string | Uint8Array,
    options: QueryOptions = {},
  ): AsyncIterableIterator<Answer> {
    checkQueryName(name);
    const params = toQueryParams(options);
    if (params === undefined) return noAnswers();
    const { timeoutMs, ...filters } = params;
    const request = { name, payload: optionalPayload(payload), ...filters };
    const timeoutNs = BigInt(Math.round(timeoutMs * NS_PER_MS));
    const answers = new AsyncQueue<Answer>(() => this.#queries.delete(answers));
    const end = (error?: Error) => {
      this.#queries.delete(answers);
      answers.end(error);
    };
    this.#queries.add(answers);
    const send = (client: RpcClient) =>
      client.query(request, timeoutNs, ({ type, from, payload, lost = [] }) => {
        for (const [member, why] of lost) {
          this.#logger.log(
            LogLevel.warn,
            `library: Lost the response of ${member} to the query ${name}: ${why}`,
          );
        }
        if (type === "done") end();
        // HashiCorp's agents can send a response without a name after the end.
        else if (type === "response" && from !== "") {
          answers.push({ from, payload: payload.slice(), text: payloadText(payload) });
        }
      });
    // HashiCorp's agents do not check the expressions.
    this.#expressions.check(filters.filterTags).then(() => this.#link.ask(send)).catch(end);
    return answers;
  }

  answer(name: string, answer: (question: Question) => Reply | Promise<Reply>): () => void {
    this.#checkOpen();
    checkQueryName(name);
    if (name.includes(",")) throw new Error("A client cannot answer queries with a comma in their name");
    const remove = this.#answers.add(name, answer);
    const filter = `query:${name}`;
    const onRefused = (reason: string) => {
      this.#logger.log(LogLevel.error, `library: The agent sends no queries "${name}": ${reason}`);
    };
    const onRecord = (record: Parameters<typeof questionOf>[0], client: RpcClient) => {
      const id = record.get("ID");
      if (typeof id !== "number" || !this.#answers.accepts(name)) return;
      void this.#answers.prepare(questionOf(record), (reply) => client.respond(id, reply));
    };
    this.#agentStreams.add(filter, { onRecord, onRefused }, this.#link.client);
    return () => {
      if (remove()) this.#agentStreams.remove(filter, this.#link.client);
    };
  }

  /**
   * Replaces all tags of the agent. After a restart, it has those of its configuration again, unless it has a
   * `tags_file`.
   */
  async setTags(tags: Readonly<Record<string, string>>): Promise<void> {
    const set = toTags(tags);
    // This call can read the agent's tags before an earlier call has set its own.
    const unread = [...this.#settingTags].flatMap((earlier) => [...earlier.keys()]);
    this.#settingTags.add(set);
    await this.#link.ask((client) => replaceTags(client, set, unread)).finally(() =>
      this.#settingTags.delete(set)
    );
  }

  close(): void {
    if (this.#link.isClosed) return;
    this.#link.close();
    this.#endQueries(undefined);
    this.#streams.end();
  }

  #endQueries(reason: Error | undefined): void {
    for (const answers of this.#queries) answers.end(reason);
    this.#queries.clear();
  }

  #checkOpen(): void {
    if (this.#link.isClosed) throw new Error("The client is closed");
  }

  /** Lists the members for a stream. Waits as long as the agent is away. */
  async #listWhenConnected(): Promise<readonly MemberInfo[]> {
    for (;;) {
      try {
        return await this.members();
      } catch (error) {
        if (error instanceof RpcError || this.#link.isClosed) throw error;
      }
    }
  }
}

/** The RPC protocol can only set and remove single tags. @param unread further names of tags that the agent can have. */
async function replaceTags(
  client: RpcClient,
  tags: ReadonlyMap<string, string>,
  unread: readonly string[],
): Promise<void> {
  const [stats, members] = await Promise.all([client.stats(), client.members()]);
  const name = stats.get("agent")?.get("name");
  const old = members.find((member) => member.name === name)?.tags ?? new Map<string, string>();
  await client.setTags(tags, [...new Set([...old.keys(), ...unread])].filter((key) => !tags.has(key)));
}
