/** The public cluster API, implemented by both `Member` (in-process) and `Client` (connected to an agent). */
import type { Stats } from "./stats.ts";

/**
 * A received payload. It is backed by its own `ArrayBuffer`, so you can pass it directly to web APIs.
 *
 * Declaring it as `Uint8Array<ArrayBuffer>` would require TypeScript 5.7, and would prevent mocks from using an
 * ordinary `Uint8Array`.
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
 * Either {@linkcode CallOptions} or a number, which is ignored. This lets you use a method directly as the callback of
 * `map` or `forEach`, which pass the array index as an extra argument.
 *
 * @example
 * ```ts
 * import type { Member } from "serf-agent";
 *
 * const joinAll = (member: Member, lists: string[][]) => Promise.all(lists.map(member.join.bind(member)));
 * ```
 */
export type CallOptionsOrIndex =
  // `{ toFixed(): string }` stands in for `number`, because spreading a number in `{ ...options }` would not compile.
  // Overloads are not an option either: they would break mocks such as `{ setTags: async (tags, options) => {} }`.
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
  /** `leaving` means that the member announced it is leaving, and `failed` that it stopped responding. */
  readonly status: "alive" | "leaving" | "left" | "failed";
}

/**
 * The current member list. Every stream starts with this event, and repeats it whenever events may have been lost:
 *
 * - Another member's messages did not arrive in time.
 * - Your program read events too slowly.
 * - The client reconnected.
 * - The process paused for so long that other members may have declared it failed.
 *
 * If the member uses a snapshot, even the first event can have `afterGap` set. This means that your program may have
 * left messages unread when it last exited.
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
  /** True if earlier events, possibly including messages, were lost. Clear any state that depends on them. */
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
   * through a HashiCorp agent or an older agent.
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
 * const answer = ({ text }: Question) => `You have asked for ${text}`;
 * ```
 */
export interface Question {
  /** The sender's name. Undefined for a `Client` that is connected to a HashiCorp agent or an older agent. */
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
  /** Regular expressions, such as `{ role: "^web" }`. Only members with matching tags receive the query. */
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
   * {@linkcode close}. If a member uses a snapshot, its first stream also includes the messages received since startup.
   */
  events(options?: CallOptions): AsyncIterableIterator<ClusterEvent>;
  /**
   * Broadcasts a message to all members, including this one. Resolves once the message has been sent to another member,
   * or immediately if no other member is reachable. If a member misses a message, it is notified by a `members` event
   * in which `afterGap` is true.
   * @param payload limited to 470 bytes, including the name. You can raise the limit to 9,170 bytes with the
   *   `messageBytesMax` option of a `Member`, or an agent's `user_event_size_limit`.
   */
  emit(name: string, payload?: string | Uint8Array, options?: CallOptionsOrIndex): Promise<void>;
  /**
   * Sends a query to all members and yields their answers, until all have answered or the timeout expires. If the
   * cluster includes HashiCorp agents, this may take the full timeout. Bursts of queries and requests are queued.
   * @param payload limited to about 850 bytes, including the name and filters.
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
   * Sends a request to one member and returns the result of its {@linkcode Cluster.answer} handler. The handler runs at
   * most once.
   * @param payload limited to 60,000 bytes. If a HashiCorp agent or an older agent is involved, the smaller size limit
   *   for queries applies.
   * @throws {SerfError} if there is no answer; `code` gives the reason. If the code is `SERF_TIMEOUT`, the handler may
   *   still have run.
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
