/** Sends queries from the local node. See protocol.md D.5, interfaces.md 6.3. */
import { SizeLimitError, StateError } from "../../base/errors.ts";
import { NO_LIVE_MEMBER } from "../../base/recognized_texts.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import type { MessageRouter } from "../gossip/message_router.ts";
import { LONG_MESSAGE_BYTES_MAX } from "../options.ts";
import { DirectDelivery } from "./direct_delivery.ts";
import { INTERNAL_PREFIX } from "./internal_queries.ts";
import type { CollectedQuery, QuerySink, RunningQuery } from "./query_collector.ts";
import { QueryEndDetector } from "./query_end.ts";
import { TAG_FILTERS_MAX } from "./query_filters.ts";
import { encodeFilter, encodeQuery, QueryFlag, type QueryMessage } from "./query_messages.ts";
import { StreamQueue } from "./stream_queue.ts";

/** Query options: filters, acks, relays and timeout. */
export interface QueryParams {
  /**
   * Names of the target nodes, or empty for all nodes. Gossip is skipped if there are only a few targets and all of
   * them support direct queries. Otherwise, the query is gossiped, and each named target also gets a copy over UDP.
   */
  readonly filterNodes: readonly string[];
  /**
   * Maps tag names to regular expressions, all of which must match. The expressions use RE2 syntax and can match any
   * part of the tag value. A missing tag is treated as an empty value.
   */
  readonly filterTags: ReadonlyMap<string, string>;
  /** True to request an ack from each node that matches. */
  readonly requestAck: boolean;
  /** Number of other members that relay each ack and response for redundancy. Range: 0 to 255. */
  readonly relayFactor: number;
  /** How long to wait for responses. Use 0 for the default. A negative value ends the query immediately. */
  readonly timeoutMs: number;
  /**
   * True if this query is a request, meaning that it targets exactly one live member. Requests that bypass gossip are
   * exempt from `queryBytesMax`.
   */
  readonly isRequest?: boolean | undefined;
  /**
   * True if this query is part of a burst that would overload gossip. In a small cluster, such queries are sent
   * directly to each live member.
   */
  readonly isBurst?: boolean | undefined;
}

export const QUERY_DEFAULTS: QueryParams = Object.freeze({
  filterNodes: [],
  filterTags: new Map<string, string>(),
  requestAck: false,
  relayFactor: 0,
  timeoutMs: 0,
});

/** Multiplier for the default query timeout: gossip interval * TIMEOUT_ROUNDS * ceil(log10(nodes + 1)). */
const TIMEOUT_ROUNDS = 16;
/** The first Serf protocol version that supports queries. */
const PROTOCOL_MIN = 4;
/** Exclusive upper bound for query IDs, so that they fit in a Go int32. */
const ID_BOUND = 2 ** 31;
/**
 * Maximum number of targets for a query that bypasses gossip. Up to this limit, sending directly takes no more packets
 * than gossip would.
 */
const DIRECT_MEMBERS_MAX = 8;
/**
 * Maximum cluster size for sending `isBurst` queries directly instead of by gossip. Up to this size, the sender can
 * handle a response from every member at the same time (see response_delay.ts). Sending one packet to every member
 * costs no more than receiving those responses.
 */
export const BURST_MEMBERS_MAX = 64;
/**
 * During a burst of queries, retries are not relayed if more than this many members are unresponsive. The cluster is
 * probably overloaded at that point, and relaying would only add load.
 */
const RELAYED_MEMBERS_MAX = 2;
const NS_PER_MS = 1_000_000;

/** Returns the default query timeout, which is long enough for gossip to reach all nodes. */
export function defaultQueryTimeoutMs(gossipIntervalMs: number, nodes: number): number {
  return gossipIntervalMs * TIMEOUT_ROUNDS * Math.ceil(Math.log10(nodes + 1));
}

/** Sends queries. The local node also handles its own queries, just as it handles those from peers. */
export class QuerySender {
  readonly #engine: SerfEngine;
  readonly #router: MessageRouter;
  readonly #writer = new MsgpackWriter(1024);
  /** The queue for queries sent over TCP. The queue drops finished queries itself, so shutdown needs no cleanup. */
  readonly #streams: StreamQueue;
  /**
   * The ID of the last query sent without gossip. These IDs are sequential to avoid collisions. Receivers remember
   * thousands of IDs, so a random ID would sometimes be mistaken for a duplicate.
   */
  #directId: number | undefined = undefined;

  constructor(engine: SerfEngine, router: MessageRouter) {
    this.#engine = engine;
    this.#router = router;
    this.#streams = new StreamQueue(engine);
  }

  /**
   * Sends a query. If this method throws, nothing was sent.
   * @param payload the bytes to send, or null for no payload. The bytes are copied.
   * @throws {SizeLimitError} if the query is too large or has too many tag filters.
   * @throws {StateError} if the Serf protocol version is 3 or lower, or too many queries are running. Also thrown if
   *   `isRequest` is set and the target is not a live member.
   */
  send(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery {
    const { collector, memberlist, options } = this.#engine;
    if (options.memberlist.delegateProtocol < PROTOCOL_MIN) throw new StateError("Feature not supported");
    if (params.filterTags.size > TAG_FILTERS_MAX) {
      throw new SizeLimitError(`query has more than ${TAG_FILTERS_MAX} tag filters; use fewer`);
    }
    const nodes = memberlist.aliveCount;
    const timeoutMs = params.timeoutMs === 0
      ? defaultQueryTimeoutMs(options.memberlist.gossipIntervalMs, nodes)
      : params.timeoutMs;
    const isBurst = params.isBurst === true && nodes <= BURST_MEMBERS_MAX;
    const named = new Set(
      isBurst && params.filterNodes.length === 0 ? this.#liveNames() : params.filterNodes,
    );
    const isDirect = (isBurst || named.size <= DIRECT_MEMBERS_MAX) && this.#isDirect(named);
    if (params.isRequest && (named.size !== 1 || !memberlist.liveNode(params.filterNodes[0]!))) {
      throw new StateError(`${NO_LIVE_MEMBER} ${params.filterNodes.join(" and ")}`);
    }
    const query = this.#compose(name, payload, { ...params, timeoutMs }, isDirect);
    const message = this.#encode(query, params.isRequest && isDirect ? Infinity : options.queryBytesMax);
    const end = isInternal(name) ? undefined : new QueryEndDetector(this.#engine, sink);
    const running = collector.begin(query, nodes, timeoutMs, end ?? sink);
    named.delete(query.sourceNode);
    if (isDirect) this.#deliver(query, running, named);
    this.#router.onOwnQuery(message.subarray(1));
    if (!isDirect) this.#assistGossip(message, named);
    end?.start(running, params.filterNodes, params.filterTags);
    return running;
  }

  #liveNames(): string[] {
    const { table, memberlist } = this.#engine;
    return table.all.map(({ name }) => name).filter((name) => memberlist.liveNode(name) !== undefined);
  }

  /** True if the local node and all named members are live and support direct queries. */
  #isDirect(named: ReadonlySet<string>): boolean {
    const { table, memberlist, localName } = this.#engine;
    return named.size > 0 &&
      [localName, ...named].every((name) =>
        table.get(name)?.isExtended && memberlist.liveNode(name) !== undefined
      );
  }

  #deliver(query: QueryMessage, running: CollectedQuery, members: ReadonlySet<string>): void {
    const kept = { ...query, payload: query.payload && new Uint8Array(query.payload) };
    const mayRelay = () =>
      members.size <= DIRECT_MEMBERS_MAX ||
      [...members].filter((name) => !running.hasReached(name)).length <= RELAYED_MEMBERS_MAX;
    const deliveries = [...members].map((name) =>
      new DirectDelivery(this.#engine, this.#streams, kept, running, name, mayRelay)
    );
    running.onEnded = () => deliveries.forEach((delivery) => delivery.stop());
    for (const delivery of deliveries) delivery.send();
  }

  /**
   * Sends an extra copy of a gossiped query to each named member, because gossip can miss a member. Skips large
   * queries, which are sent to every member anyway.
   */
  #assistGossip(message: Uint8Array, members: ReadonlySet<string>): void {
    const { broadcasts, memberlist } = this.#engine;
    if (broadcasts.isLong(message.length - 1)) return;
    for (const name of members) {
      const node = memberlist.liveNode(name);
      if (node !== undefined) memberlist.sendUser(node.address, message);
    }
  }

  /**
   * Encodes a query into a new array. Returning the shared buffer would be unsafe, because a local handler may
   * immediately send another query.
   * @throws {SizeLimitError} when the query is too long.
   */
  #encode(query: QueryMessage, bytesAllowed: number): Uint8Array {
    const { broadcasts } = this.#engine;
    encodeQuery(this.#writer.reset().byte(MessageType.user), query);
    const bytes = this.#writer.length - 1;
    const bytesMax = Math.min(bytesAllowed, LONG_MESSAGE_BYTES_MAX);
    if (bytes > bytesMax) throw new SizeLimitError(`query exceeds limit of ${bytesMax} bytes`);
    // Set `noBroadcast` if the query does not fit in a packet. Otherwise, HashiCorp's agents would keep the query in
    // their gossip queues forever, unable to send it.
    if (broadcasts.isLong(bytes)) {
      encodeQuery(this.#writer.reset().byte(MessageType.user), {
        ...query,
        flags: query.flags | QueryFlag.noBroadcast,
      });
    }
    return this.#writer.copy();
  }

  #nextId(isDirect: boolean): number {
    const { random } = this.#engine;
    if (!isDirect) return random.below(ID_BOUND);
    this.#directId = ((this.#directId ?? random.below(ID_BOUND)) + 1) % ID_BOUND;
    return this.#directId;
  }

  #compose(name: string, payload: Uint8Array | null, params: QueryParams, isDirect: boolean): QueryMessage {
    const { queryClock, memberlist: { local } } = this.#engine;
    const filters: Uint8Array[] = [];
    if (params.filterNodes.length > 0) {
      filters.push(encodeFilter({ kind: "nodes", names: params.filterNodes }));
    }
    for (const [tag, expr] of params.filterTags) filters.push(encodeFilter({ kind: "tag", tag, expr }));
    return {
      lTime: queryClock.time,
      id: this.#nextId(isDirect),
      addr: local.ip,
      port: local.port,
      sourceNode: local.name,
      filters,
      flags: (params.requestAck ? QueryFlag.ack : 0) | (isInternal(name) ? 0 : QueryFlag.extended) |
        (params.isRequest ? QueryFlag.request : 0) |
        // Also set `noBroadcast`, so that the query is not gossiped even if the target ignores `direct`. That can
        // happen if the target was just downgraded.
        (isDirect ? QueryFlag.direct | QueryFlag.noBroadcast : 0),
      relayFactor: params.relayFactor,
      timeoutNs: Math.max(
        -Number.MAX_SAFE_INTEGER,
        Math.min(Number.MAX_SAFE_INTEGER, Math.round(params.timeoutMs * NS_PER_MS)),
      ),
      name,
      payload,
    };
  }
}

/**
 * True for an internal query. Internal queries keep running even after all live members have answered. This lets
 * `serf reachability` collect acks from members that are marked as failed.
 */
function isInternal(name: string): boolean {
  return name.startsWith(INTERNAL_PREFIX);
}
