/** The public cluster API, implemented by both `Member` (in-process) and `Client` (connected to an agent). */
import type { Stats } from "./stats.ts";

/**
 * The bytes of a received payload. Each payload has its own `ArrayBuffer`, so you can pass it directly to web APIs.
 *
 * This type is not declared as `Uint8Array<ArrayBuffer>`, because that syntax requires TypeScript 5.7. The stricter
 * type would also prevent mocks from using an ordinary `Uint8Array`.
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
 * Options that every asynchronous method accepts as its last argument.
 *
 * @example
 * ```ts
 * import type { CallOptions } from "serf-agent";
 *
 * const options: CallOptions = { signal: new AbortController().signal };
 * ```
 */
export interface CallOptions {
  /**
   * Aborts the call. The call (or its iterator) then throws the abort reason. Anything that was already sent still
   * takes effect.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Either {@linkcode CallOptions} or an array index. `map` and `forEach` pass the index to their callback as an extra
 * argument. Methods that accept this type ignore the index, so you can use them directly as callbacks.
 *
 * @example
 * ```ts
 * import type { Member } from "serf-agent";
 *
 * const joinAll = (member: Member, lists: string[][]) => Promise.all(lists.map(member.join.bind(member)));
 * ```
 */
export type CallOptionsOrIndex =
  // This type is effectively `CallOptions | number`. The two obvious alternatives do not work:
  // - With a plain `number`, `{ ...options }` would not compile.
  // - Method overloads would break mocks such as `{ setTags: async (tags, options) => {} }`.
  CallOptions | { toFixed(): string } & CallOptions;

/**
 * An entry in the member list.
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
  /** The member's status. A `leaving` member has announced its departure. A `failed` member stopped responding. */
  readonly status: "alive" | "leaving" | "left" | "failed";
}

/**
 * An event that contains the current member list. Every stream starts with this event. The event is sent again, with
 * `afterGap` set to true, whenever other events may have been lost:
 *
 * - Events from another member did not arrive in time.
 * - Your program read events too slowly.
 * - The client reconnected.
 * - The process paused for so long that other members may have declared it failed.
 *
 * If the member uses a snapshot, `afterGap` can also be true in the first event. In that case, the previous run of your
 * program may have exited before reading all the events that it received.
 *
 * @example
 * ```ts
 * import type { MembersEvent } from "serf-agent";
 *
 * const cache = new Map<string, string>();
 * function onMembers({ afterGap }: MembersEvent) {
 *   if (afterGap) cache.clear(); // A cache invalidation event may have been lost.
 * }
 * ```
 */
export interface MembersEvent {
  readonly type: "members";
  readonly members: readonly MemberInfo[];
  /**
   * True if earlier events may have been lost, including user messages. If so, clear any state that you built from
   * events.
   */
  readonly afterGap: boolean;
}

/**
 * An event that reports a change to one member.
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
  /** `member-reap` means that the member was removed from the list because it failed or left long ago. */
  readonly type: "member-join" | "member-update" | "member-leave" | "member-failed" | "member-reap";
  readonly member: MemberInfo;
}

/**
 * A message broadcast to all members with {@linkcode Cluster.emit} or `serf event`.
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
   * The sender's name. Undefined if the sender is not in the member list. Also undefined if the message came from or
   * through a HashiCorp agent.
   */
  readonly from?: string;
  readonly name: string;
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
}

/**
 * An event yielded by {@linkcode Cluster.events}. Use the `type` field to tell the variants apart.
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
 * An incoming query, sent with {@linkcode Cluster.query} or `serf query`.
 *
 * @example
 * ```ts
 * import type { Question } from "serf-agent";
 *
 * const answer = ({ text }: Question) => `You asked for ${text}`;
 * ```
 */
export interface Question {
  /** The sender's name. Undefined for a `Client` that is connected to a HashiCorp agent. */
  readonly from?: string;
  readonly name: string;
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
}

/**
 * One member's answer to a query.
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
  /** The name of the member that answered. */
  readonly from: string;
  readonly payload: Payload;
  /** The payload, decoded as UTF-8. */
  readonly text: string;
}

/**
 * Options for {@linkcode Cluster.query}. All are optional.
 *
 * @example
 * ```ts
 * import type { QueryOptions } from "serf-agent";
 *
 * const options: QueryOptions = { timeoutMs: 500, tags: { role: "^web" } };
 * ```
 */
export interface QueryOptions extends CallOptions {
  /**
   * How long to wait for answers, in milliseconds. Time spent in the send queue does not count.
   * @default {a timeout that grows with the cluster size}
   */
  readonly timeoutMs?: number | undefined;
  /** The names of the members to query. An empty list selects no members. @default {all members} */
  readonly nodes?: readonly string[] | undefined;
  /** Limits the query to members whose tags match these regular expressions, such as `{ role: "^web" }`. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
}

/**
 * Options for {@linkcode ExtendedCluster.request}. All are optional.
 *
 * @example
 * ```ts
 * import type { RequestOptions } from "serf-agent";
 *
 * const options: RequestOptions = { timeoutMs: 500 };
 * ```
 */
export interface RequestOptions extends CallOptions {
  /** How long to wait for the answer, in milliseconds. Time spent in the send queue does not count. @default {10000} */
  readonly timeoutMs?: number | undefined;
}

/**
 * One member's view of a cluster. Code written against this interface works with a `Member`, a `Client` or a mock.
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
  /** Returns all known members, including this one. */
  members(options?: CallOptions): Promise<readonly MemberInfo[]>;
  /**
   * Streams cluster events, starting with the current member list. The stream ends when you exit the loop or call
   * {@linkcode close}.
   *
   * If the `snapshot` option is set, the first stream also includes messages that arrived before you called `events()`.
   */
  events(options?: CallOptions): AsyncIterableIterator<ClusterEvent>;
  /**
   * Broadcasts a message to all members, including this one. Resolves once the message has been sent to another member,
   * or immediately if no other member is reachable.
   *
   * A member that misses the message receives a `members` event with `afterGap` set to true.
   * @param payload the message body. The name and payload together are limited to 470 bytes by default. To allow up to
   *   9,170 bytes, set `messageBytesMax` on a `Member` or `user_event_size_limit` on an agent.
   */
  emit(name: string, payload?: string | Uint8Array, options?: CallOptionsOrIndex): Promise<void>;
  /**
   * Sends a query to all members and yields their answers. The iteration ends when every member has answered or the
   * timeout expires. In a cluster with HashiCorp agents, the query may last for the full timeout.
   *
   * If you send many queries at the same time, some of them wait in a queue. Calls to `request()` can also be queued.
   * @param payload the query body. The name, payload and filters together are limited to about 850 bytes.
   */
  query(name: string, payload?: string | Uint8Array, options?: QueryOptions): AsyncIterableIterator<Answer>;
  /**
   * Registers a handler for queries and requests with this name. If the handler throws or returns undefined, no answer
   * is sent. Answers are limited to 60,000 bytes, or about 950 bytes if either side is a HashiCorp agent.
   * @returns a function that removes the handler.
   */
  answer(
    name: string,
    answer: (question: Question) => Reply | Promise<Reply>,
  ): () => void;
  /** Replaces all of this member's tags. */
  setTags(tags: Readonly<Record<string, string>>, options?: CallOptionsOrIndex): Promise<void>;
  /** Ends all streams and frees all resources. Safe to call more than once. */
  close(): void;
}

/**
 * The full API shared by `Member` and `Client`. It is separate from {@linkcode Cluster} so that `Cluster` stays small
 * enough to mock in tests.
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
  /** This member's name. For a client, the name of its agent. */
  readonly name: string;
  /**
   * Sends a request to one member and returns the answer. That member's {@linkcode Cluster.answer} handler runs at most
   * once.
   * @param payload the request body, up to 60,000 bytes. With a HashiCorp agent, the limit is the
   *   same as for {@linkcode Cluster.query}.
   * @throws {SerfError} if there is no answer. The error's `code` gives the reason. If the code is `SERF_TIMEOUT`, the
   *   handler may still have run.
   */
  request(
    member: string,
    name: string,
    payload?: string | Uint8Array,
    options?: RequestOptions,
  ): Promise<Answer>;
  /** Returns the current state and counters, for use in health endpoints and metrics. */
  stats(options?: CallOptions): Promise<Stats>;
  /** Supports `await using`. On disposal, a member leaves the cluster and a client disconnects. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A handler's reply to a {@linkcode Question}. Return undefined to send no answer.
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
