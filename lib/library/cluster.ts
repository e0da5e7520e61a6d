/** What a program sees of a cluster. The member in its own process and the client of an agent have the same methods. */
import type { Stats } from "./stats.ts";

/**
 * Received bytes. They have an `ArrayBuffer` of their own, so the functions of the web platform accept them. The type is
 * not `Uint8Array<ArrayBuffer>`, because TypeScript before 5.7 cannot read that, and a fake could not pass on any array.
 *
 * @example
 * ```ts
 * import type { Payload } from "serf-agent";
 *
 * const respond = (payload: Payload) => new Response(payload);
 * ```
 */
export type Payload = Uint8Array & {
  // deno-lint-ignore no-explicit-any
  readonly buffer: any;
};

/**
 * The last argument of each call that waits.
 *
 * @example
 * ```ts
 * import type { CallOptions } from "serf-agent";
 *
 * const options: CallOptions = { signal: new AbortController().signal };
 * ```
 */
export interface CallOptions {
  /** When it aborts, the call or its loop throws its reason. What has been sent by then still takes effect. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * {@linkcode CallOptions}, or the index that `map` and `forEach` pass to their callback, which is ignored.
 *
 * @example
 * ```ts
 * import type { Member } from "serf-agent";
 *
 * const joinAll = (member: Member, lists: string[][]) => Promise.all(lists.map(member.join.bind(member)));
 * ```
 */
export type CallOptionsOrIndex =
  // With overloads instead, a fake such as `{ setTags: async (tags, options) => {} }` would not compile.
  // With `number` itself, `{ ...options }` would not compile. So one of its methods stands for it.
  CallOptions | { toFixed(): string } & CallOptions;

/**
 * A member, as the list of members shows it.
 *
 * @example
 * ```ts
 * import type { MemberInfo } from "serf-agent";
 *
 * const urlOf = ({ host, tags }: MemberInfo) => `http://${host}:${tags.http_port}/`;
 * ```
 */
export interface MemberInfo {
  readonly name: string;
  /** The IP address that the member advertises, such as `10.0.0.7` or `fd00::7`. */
  readonly host: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  /** `leaving`: the member has announced its leave. `failed`: it does not answer. */
  readonly status: "alive" | "leaving" | "left" | "failed";
}

/**
 * The present members. Each stream begins with this event. It also follows each gap: if messages of another member have
 * not arrived in time, if the program was too slow to read all events, and after a client has connected again. It
 * follows a pause in which the others can have declared this member failed, too.
 * With a snapshot, the first one has `afterGap` if the earlier run may have left messages unread.
 *
 * @example
 * ```ts
 * import type { MembersEvent } from "serf-agent";
 *
 * const cache = new Map<string, string>();
 * function onMembers({ afterGap }: MembersEvent) {
 *   if (afterGap) cache.clear(); // A message that says what to delete can be lost.
 * }
 * ```
 */
export interface MembersEvent {
  readonly type: "members";
  readonly members: readonly MemberInfo[];
  /** True if events before this one were lost, possibly also messages. A program then clears what depends on them. */
  readonly afterGap: boolean;
}

/**
 * A change of one member.
 *
 * @example
 * ```ts
 * import type { MemberChange } from "serf-agent";
 *
 * const backends = new Set<string>();
 * function onChange({ type, member }: MemberChange) {
 *   if (type === "member-join") backends.add(member.host);
 *   else if (type !== "member-update") backends.delete(member.host);
 * }
 * ```
 */
export interface MemberChange {
  /** `member-reap`: the member was removed from the list, because it had failed or left long ago. */
  readonly type: "member-join" | "member-update" | "member-leave" | "member-failed" | "member-reap";
  readonly member: MemberInfo;
}

/**
 * A message that a member has sent to all members with {@linkcode Cluster.emit} or with `serf event`.
 *
 * @example
 * ```ts
 * import type { UserMessage } from "serf-agent";
 *
 * const cache = new Map<string, string>();
 * function onMessage({ name, text }: UserMessage) {
 *   if (name === "cache-clear") cache.delete(text);
 * }
 * ```
 */
export interface UserMessage {
  readonly type: "user";
  /**
   * The name of the member that has sent it. Missing if that is an agent of HashiCorp or of an earlier version, if this
   * member does not list it, or if the agent of a `Client` is such an agent.
   */
  readonly from?: string;
  readonly name: string;
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
}

/**
 * What {@linkcode Cluster.events} yields. The field `type` tells them apart.
 *
 * @example
 * ```ts
 * import type { ClusterEvent } from "serf-agent";
 *
 * function describe(event: ClusterEvent): string {
 *   if (event.type === "members") return `${event.members.length} members`;
 *   return event.type === "user" ? `message ${event.name}` : `${event.type} ${event.member.name}`;
 * }
 * ```
 */
export type ClusterEvent = MembersEvent | MemberChange | UserMessage;

/**
 * A question to this member, sent with {@linkcode Cluster.query} or with `serf query`.
 *
 * @example
 * ```ts
 * import type { Question } from "serf-agent";
 *
 * const answer = ({ text }: Question) => `You have asked for ${text}`;
 * ```
 */
export interface Question {
  /** The name of the member that asks. Missing if the agent of a `Client` is HashiCorp's or of an earlier version. */
  readonly from?: string;
  readonly name: string;
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
}

/**
 * The answer of one member to a query.
 *
 * @example
 * ```ts
 * import type { Answer } from "serf-agent";
 *
 * const loads = new Map<string, number>();
 * const onAnswer = ({ from, text }: Answer) => loads.set(from, Number(text));
 * ```
 */
export interface Answer {
  /** The name of the member. */
  readonly from: string;
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
}

/**
 * The options of {@linkcode Cluster.query}. All are optional.
 *
 * @example
 * ```ts
 * import type { QueryOptions } from "serf-agent";
 *
 * const options: QueryOptions = { timeoutMs: 500, tags: { role: "^web" } };
 * ```
 */
export interface QueryOptions extends CallOptions {
  /** The time for answers, in milliseconds from the turn of the query. @default {a time that grows with the size of the cluster} */
  readonly timeoutMs?: number | undefined;
  /** The names of the members that receive the query. With an empty list, none does. @default {all members} */
  readonly nodes?: readonly string[] | undefined;
  /** Regular expressions, such as `{ role: "^web" }`. Only members with matching tags receive the query. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
}

/**
 * The options of {@linkcode ExtendedCluster.request}. All are optional.
 *
 * @example
 * ```ts
 * import type { RequestOptions } from "serf-agent";
 *
 * const options: RequestOptions = { timeoutMs: 500 };
 * ```
 */
export interface RequestOptions extends CallOptions {
  /** The time for the answer, in milliseconds from the turn of the request. @default {10000} */
  readonly timeoutMs?: number | undefined;
}

/**
 * A cluster, as one of its members sees it. Code for this type works with a `Member`, with a `Client`, and in tests.
 *
 * @example
 * ```ts
 * import { type Cluster, Member } from "serf-agent";
 *
 * async function clearEverywhere(cluster: Cluster, key: string) {
 *   await cluster.emit("cache-clear", key);
 * }
 *
 * const member = await Member.start({ name: "api-1", bind: "127.0.0.1:0" });
 * await clearEverywhere(member, "user:42");
 * member.close();
 * ```
 */
export interface Cluster {
  /** The known members, this one included. */
  members(options?: CallOptions): Promise<readonly MemberInfo[]>;
  /**
   * The changes from now on. The first event lists the current members. The stream ends when the program leaves the
   * loop, or after {@linkcode close}. The first stream of a member with a snapshot also has the messages that have
   * arrived since its start.
   */
  events(options?: CallOptions): AsyncIterableIterator<ClusterEvent>;
  /**
   * Sends a message to all members, this one included. Resolves when it has been sent to another member, or at
   * once if none is reachable. A member that misses a message is told so by `afterGap`.
   * @param payload at most 470 bytes together with the name. The option `messageBytesMax` of a `Member` and
   * `user_event_size_limit` of an agent allow up to 9 170.
   */
  emit(name: string, payload?: string | Uint8Array, options?: CallOptionsOrIndex): Promise<void>;
  /**
   * Asks all members. The loop ends when all have answered, or when the time is over. With HashiCorp's agents in the
   * cluster, it can take the whole time. In a burst, queries and requests wait for their turn.
   * @param payload at most about 850 bytes, together with the name and the filters.
   */
  query(name: string, payload?: string | Uint8Array, options?: QueryOptions): AsyncIterableIterator<Answer>;
  /**
   * Answers the queries and requests with this name from now on. If `answer` throws or returns undefined, there is no answer.
   * An answer can have 60 000 bytes, but only about 950 if HashiCorp's agent asks or answers.
   * @returns a function that stops answering.
   */
  answer(
    name: string,
    answer: (question: Question) => Reply | Promise<Reply>,
  ): () => void;
  /** Replaces all tags of this member. */
  setTags(tags: Readonly<Record<string, string>>, options?: CallOptionsOrIndex): Promise<void>;
  /** Ends all streams, and frees all resources. Idempotent. */
  close(): void;
}

/**
 * All that a `Member` and a `Client` have in common. {@linkcode Cluster} stays as small as it is, because programs
 * implement it in their tests.
 *
 * @example
 * ```ts
 * import { type ExtendedCluster, Member } from "serf-agent";
 *
 * const loadOf = async (cluster: ExtendedCluster, name: string) => Number((await cluster.request(name, "load")).text);
 *
 * const member = await Member.start({ name: "api-1", bind: "127.0.0.1:0" });
 * member.answer("load", () => "0.5");
 * console.log(await loadOf(member, member.name));
 * member.close();
 * ```
 */
export interface ExtendedCluster extends Cluster {
  /** The name of this member, or of the agent of this client. */
  readonly name: string;
  /**
   * Asks one member, and returns the result of its {@linkcode Cluster.answer}. The answer runs at most once.
   * @param payload at most 60 000 bytes. With an agent of HashiCorp or of an earlier version on the way, as in a query.
   * @throws {SerfError} whose `code` says why there is no answer. After `SERF_TIMEOUT`, the answer may have run.
   */
  request(
    member: string,
    name: string,
    payload?: string | Uint8Array,
    options?: RequestOptions,
  ): Promise<Answer>;
  /** The state and the counters, for a health route and for metrics. */
  stats(options?: CallOptions): Promise<Stats>;
  /** For `await using`. A member leaves the cluster, and a client closes. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * What a program answers to a {@linkcode Question}. Undefined means no answer.
 *
 * @example
 * ```ts
 * import { Member, type Reply } from "serf-agent";
 *
 * const member = await Member.start({ name: "api-1", bind: "127.0.0.1:0" });
 * member.answer("load", (): Reply => "0.5");
 * for await (const { from, text } of member.query("load")) console.log(from, text);
 * member.close();
 * ```
 */
export type Reply = string | Uint8Array | undefined;
